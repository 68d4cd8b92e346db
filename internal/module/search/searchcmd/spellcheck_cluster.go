package searchcmd

import (
	"math"

	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/net/client"
)

// spellCheckPart writes the number of documents, and the cluster shard's reply in RESP2.
func (f queryCommands) spellCheckPart(c *command.Ctx) error {
	ix, err := f.svc.Catalog.Open(c, c.Arg(1))
	if err != nil {
		return err
	}
	defer func(was bool) { c.W.Proto3 = was }(c.W.Proto3)
	c.W.Proto3 = false

	ix.RLock()
	documents := ix.Docs.Len()
	ix.RUnlock()
	c.W.Array(2)
	write(c.W, documents)
	return f.spellCheck(c)
}

// clusterShardCorrections is what spellCheckPart has written.
type clusterShardCorrections struct {
	documents   float64
	terms       []string
	suggestions map[string][]client.Reply // [score, word] pairs for each misspelled term
}

func readCorrections(part client.Reply) clusterShardCorrections {
	s := clusterShardCorrections{documents: gather.Float(part.At(0)), suggestions: map[string][]client.Reply{}}
	for _, row := range part.At(1).Elems {
		term := row.At(1).Text
		s.terms = append(s.terms, term)
		s.suggestions[term] = row.At(2).Elems
	}
	return s
}

// mergeSpellCheck corrects the terms that no cluster shard has.
//
// A score is a share of the documents of one cluster shard. So it is turned back into a count, added up, and divided by
// the documents of the whole cluster.
func mergeSpellCheck(c *command.Ctx, parts []client.Reply) error {
	var clusterShards []clusterShardCorrections
	documents := 0.0
	for _, part := range parts {
		clusterShard := readCorrections(part)
		clusterShards = append(clusterShards, clusterShard)
		documents += clusterShard.documents
	}

	var reply corrections
	for _, term := range clusterShards[0].terms {
		misspelled := true
		scores := map[string]float64{} // counts of documents at first
		for _, clusterShard := range clusterShards {
			suggestions, listed := clusterShard.suggestions[term]
			misspelled = misspelled && listed
			for _, s := range suggestions {
				share, word := gather.Float(s.At(0)), s.At(1).Text
				scores[word] += math.Round(share * clusterShard.documents)
			}
		}
		for word := range scores {
			scores[word] /= max(documents, 1)
		}
		if misspelled {
			reply.add(term, scores)
		}
	}
	reply.write(c)
	return nil
}
