package topology

import (
	"cmp"
	"net"
	"strings"

	"sigrun/internal/net/client"
)

// View is what one Sentinel believes about one monitored primary.
type View struct {
	Name      string `json:"name"`
	Primary   string `json:"primary"` // the primary's address, according to this Sentinel
	Down      bool   `json:"down"`
	Quorum    int64  `json:"quorum"`
	Epoch     int64  `json:"epoch"`
	Problem   string `json:"problem"`   // why the Sentinel could not authorize a failover now
	Disagrees bool   `json:"disagrees"` // no majority of the Sentinels that have answered shares this view
}

func addrOf(r client.Reply) string { return net.JoinHostPort(r.Field("ip").Text, r.Field("port").Text) }

func isDown(r client.Reply) bool { return strings.Contains(r.Field("flags").Text, "_down") }

func (s *discovery) sentinels(start *Node) error {
	s.Kind = "sentinel"
	monitored, err := s.do(start, "SENTINEL", "MASTERS")
	if err != nil {
		return err
	}
	add := func(r client.Reply, role string) *Node {
		n := s.proposedNode(addrOf(r))
		n.Role = cmp.Or(n.Role, role)
		if isDown(r) {
			n.Problem = "The Sentinel " + start.Addr + " cannot reach this node."
		}
		return n
	}
	for _, m := range monitored.Elems {
		primary := add(m, Primary)
		replicas, badReplicas := s.do(start, "SENTINEL", "REPLICAS", m.Field("name").Text)
		for _, r := range replicas.Elems {
			add(r, Replica).Primary = primary.Addr
		}
		others, badOthers := s.do(start, "SENTINEL", "SENTINELS", m.Field("name").Text)
		for _, r := range others.Elems {
			add(r, Sentinel)
		}
		if err := cmp.Or(badReplicas, badOthers); err != nil {
			s.Problem = "Some nodes may be missing: " + err.Error()
		}
	}
	s.followLinks()
	inParallel(s.Nodes, func(n *Node) {
		if n.Asked && n.Role == Sentinel {
			s.askViews(n)
		}
	})
	markDisagreement(s.Nodes)
	return nil
}

func (s *discovery) askViews(n *Node) {
	monitored, err := s.do(n, "SENTINEL", "MASTERS")
	if err != nil {
		n.Error = err.Error()
	}
	for _, m := range monitored.Elems {
		v := View{
			Name: m.Field("name").Text, Primary: addrOf(m), Down: isDown(m),
			Quorum: m.Field("quorum").Int(), Epoch: m.Field("config-epoch").Int(),
		}
		if _, err := s.do(n, "SENTINEL", "CKQUORUM", v.Name); err != nil {
			v.Problem = err.Error()
		}
		n.Views = append(n.Views, v)
	}
}

func markDisagreement(nodes []*Node) {
	opinion := func(v View) View { return View{Name: v.Name, Primary: v.Primary, Down: v.Down, Quorum: v.Quorum} }
	watchers, holders := map[string]int{}, map[View]int{}
	for _, n := range nodes {
		for _, v := range n.Views {
			watchers[v.Name]++
			holders[opinion(v)]++
		}
	}
	for _, n := range nodes {
		for i, v := range n.Views {
			n.Views[i].Disagrees = 2*holders[opinion(v)] <= watchers[v.Name]
		}
	}
}
