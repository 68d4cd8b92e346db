package console

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/console/decode"
	"sigrun/internal/tools/console/keys"
	"sigrun/internal/tools/shared/bulk"
	"sigrun/internal/tools/shared/gateway"
)

// This file has the endpoints that read and change data.

type runRequest struct {
	gateway.Target
	Commands []gateway.Command
}

// run sends commands together, and returns their replies.
func (r *request) run(in runRequest) (any, error) {
	if err := r.check(in.Node, in.Commands...); err != nil {
		return nil, err
	}
	replies, err := r.session.gateway.Run(r.ctx, in.Target, gateway.Lines(in.Commands)...)
	return gateway.AllForJSON(replies), err
}

type treeRequest struct {
	bulk.Filter
	Fresh bool
}

func (r *request) tree(in treeRequest) (any, error) {
	return r.session.trees.Tree(r.ctx, r.session.gateway, in.Filter, in.Fresh)
}

type listRequest struct {
	bulk.Filter
	Prefix gateway.Bytes
	From   keys.Position
}

func (r *request) list(in listRequest) (any, error) {
	return keys.List(r.ctx, r.session.gateway, in.Filter, in.Prefix, in.From)
}

func (r *request) edit(in keys.Edit) (any, error) {
	var all []gateway.Command
	for _, x := range in.Expect {
		all = append(all, x.Command)
	}
	if err := r.check(in.Node, append(all, in.Commands...)...); err != nil {
		return nil, err
	}
	replies, err := in.Apply(r.ctx, r.session.gateway)
	return gateway.AllForJSON(replies), err
}

type decodeRequest struct {
	Value  gateway.Bytes
	Format string // "" to detect it
}

func (r *request) decode(in decodeRequest) (any, error) {
	return decode.Value([]byte(in.Value), in.Format), nil
}

type downloadRequest struct {
	gateway.Target
	Command gateway.Command // must reply with a single string
}

// download passes a value on as it arrives, so its size does not matter.
func (r *request) download(in downloadRequest) (any, error) {
	if err := r.check(in.Node, in.Command); err != nil {
		return nil, err
	}
	result, err := r.downloadFrom(in)
	if node, _, redirected := r.session.gateway.Redirection(err); redirected {
		in.Node = node
		return r.downloadFrom(in)
	}
	return result, err
}

func (r *request) downloadFrom(in downloadRequest) (result any, err error) {
	c, err := r.session.gateway.Dial(r.ctx, in.Target)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	c.MaxReplies = 0
	err = c.Exchange(r.ctx, func(conn *client.Conn) error {
		size, err := beginString(conn, in.Command)
		if err != nil {
			return err
		}
		r.beginAttachment()
		r.response.Header().Set("Content-Length", strconv.FormatInt(size, 10)) // lets the browser detect truncation
		result = streamed{}
		_, err = io.CopyN(r.response, conn.In, size)
		return err
	})
	return result, err
}

// beginString sends a command that replies with one string, and reads the reply as far as that string's size.
func beginString(conn *client.Conn, command []string) (size int64, err error) {
	if err := conn.Send(command); err != nil {
		return 0, err
	}
	line, err := conn.In.ReadSlice('\n')
	if err != nil {
		return 0, err
	}
	rest := strings.TrimSpace(string(line[1:]))
	if line[0] == '-' {
		return 0, client.Error(rest)
	}
	size, err = strconv.ParseInt(rest, 10, 64)
	if line[0] != '$' || err != nil || size < 0 {
		return 0, client.Error("there is no such value")
	}
	return size, nil
}

func (r *request) beginAttachment() {
	r.response.Header().Set("Content-Type", "application/octet-stream")
	r.response.Header().Set("Content-Disposition", "attachment")
}

// A subscription ends by itself, so that a forgotten tab costs the server nothing.
const (
	listenTime     = 50 * time.Second // proxies often end a silent response after a minute
	listenMessages = 1000
	listenBytes    = 1024 // longer messages are truncated
)

type listenRequest struct {
	gateway.Target
	Channel gateway.Bytes
	Kind    string // a key of subscribeCommands
}

var subscribeCommands = map[string]string{"channel": "SUBSCRIBE", "pattern": "PSUBSCRIBE", "shard": "SSUBSCRIBE"}

// listen streams messages, each as a line of JSON.
func (r *request) listen(in listenRequest) (result any, err error) {
	c, err := r.session.gateway.Dial(r.ctx, in.Target)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(r.ctx, listenTime)
	defer cancel()
	err = c.Exchange(ctx, func(c *client.Conn) error {
		if _, err := c.Do(subscribeCommands[in.Kind], string(in.Channel)); err != nil {
			return err
		}
		result = streamed{}
		return r.relayMessages(c)
	})
	return result, err
}

func (r *request) relayMessages(c *client.Conn) error {
	r.response.Header().Set("Content-Type", "application/x-ndjson")
	r.response.Header().Set("X-Accel-Buffering", "no") // for nginx
	lines := json.NewEncoder(r.response)
	for range listenMessages {
		if err := http.NewResponseController(r.response).Flush(); err != nil {
			return err
		}
		push, err := c.Receive()
		n := len(push.Elems)
		if err != nil || n < 3 {
			return err
		}
		message := push.At(n - 1).Text
		err = lines.Encode(map[string]any{
			"channel": gateway.Bytes(push.At(n - 2).Text),
			"message": gateway.Bytes(message[:min(len(message), listenBytes)]),
			"size":    len(message),
		})
		if err != nil {
			return err
		}
	}
	return nil
}
