package keys

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/remote"
)

// Edit changes a key if it still is as the user saw it.
type Edit struct {
	gateway.Target
	Key      gateway.Bytes     `json:"key"`
	Type     string            `json:"type"` // the type the key must have; "none" to create it
	Expect   []Expectation     `json:"expect"`
	Commands []gateway.Command `json:"commands"` // run as one transaction
}

// Expectation is a read of the key, and the one value that it must return. It may return that in an array.
type Expectation struct {
	Command gateway.Command `json:"command"`
	Value   *gateway.Bytes  `json:"value"` // nil for a null
}

// Conflict says why an Edit has changed nothing.
type Conflict struct {
	Message string
	Found   any // the actual value, encoded by gateway.ForJSON
}

// Error implements error.
func (c *Conflict) Error() string { return c.Message }

// attempts is how often an Edit starts again because another part of the key has changed.
const attempts = 20

// Apply runs the edit under WATCH, and returns the replies of its commands. The error may be a *Conflict.
func (e *Edit) Apply(ctx context.Context, g *gateway.Gateway) ([]client.Reply, error) {
	target := e.Target
	for range attempts {
		var result client.Reply
		err := g.With(ctx, target, func(ctx context.Context, c *remote.Conn) (err error) {
			if err = e.watch(ctx, c); err == nil {
				result, err = e.commit(ctx, c)
			}
			return err
		})
		node, asks, redirected := g.Redirection(err)
		switch {
		case asks:
			return nil, errors.New("the key's slot is moving to another node; try again afterwards")
		case redirected:
			target.Node = node
		case err != nil:
			return nil, err
		case !result.Nil:
			return result.Elems, nil
		}
	}
	return nil, &Conflict{Message: "The key changes too often to be edited safely."}
}

// watch watches the key, and checks that it is as expected.
func (e *Edit) watch(ctx context.Context, c *remote.Conn) error {
	commands := [][]string{{"WATCH", string(e.Key)}, {"TYPE", string(e.Key)}}
	for _, x := range e.Expect {
		commands = append(commands, x.Command)
	}
	replies, err := c.Pipeline(ctx, commands...)
	if err != nil {
		return err
	}
	if err := cmp.Or(replies[0].Err, replies[1].Err); err != nil {
		return err
	}
	switch kind := replies[1].Text; {
	case kind == e.Type:
	case kind == "none":
		return &Conflict{Message: "The key has expired or was deleted meanwhile."}
	default:
		return &Conflict{Message: "The key holds a " + kind + " now."}
	}
	for i, x := range e.Expect {
		if err := x.check(replies[2+i]); err != nil {
			return err
		}
	}
	return nil
}

func (x Expectation) check(r client.Reply) error {
	if len(r.Elems) == 1 {
		r = r.Elems[0]
	}
	switch {
	case r.Err != nil:
		return r.Err
	case x.Value == nil && r.Nil, x.Value != nil && !r.Nil && r.Text == string(*x.Value):
		return nil
	case x.Value == nil:
		return &Conflict{Message: "This element already exists.", Found: gateway.ForJSON(r)}
	}
	return &Conflict{Message: "The value has changed or was deleted since you opened it.", Found: gateway.ForJSON(r)}
}

// commit returns the reply to EXEC, which is null if the key has changed since watch.
func (e *Edit) commit(ctx context.Context, c *remote.Conn) (client.Reply, error) {
	// MULTI goes alone. If it is refused, the commands must not run without it.
	if r, err := c.Do(ctx, "MULTI"); err != nil {
		return r, err
	}
	replies, err := c.Pipeline(ctx, append(gateway.Lines(e.Commands), []string{"EXEC"})...)
	if err != nil {
		return client.Reply{}, err
	}
	if i := slices.IndexFunc(replies, func(r client.Reply) bool { return r.Err != nil }); i >= 0 {
		return client.Reply{}, replies[i].Err
	}
	return replies[len(replies)-1], nil
}
