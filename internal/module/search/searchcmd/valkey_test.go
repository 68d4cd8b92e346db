package searchcmd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/storage/rdb"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

func TestValkeyScripts(t *testing.T) { moduletest.Suite{}.Scripts(t, "testdata/valkey*.txt") }

// TestLibrariesChooseTheirReplies has a connection for each case. A > separates the names that it announces in turn.
func TestLibrariesChooseTheirReplies(t *testing.T) {
	s := testkit.StartSigrun(t, searchArgs()...)
	dialSearch(t, s).run("FT.CREATE i SCHEMA n NUMERIC; HSET k n 1")
	for reply, libraries := range map[string]string{
		// A parser of RESP3 need not know the null of RESP2.
		"*3\r\n:1\r\n$1\r\nk\r\n_": `GlidePy GlideJava(spring) GlideJedisAdapter valkey-py valkey iovalkey
			shop(valkey-py) shop-on-valkey valkey-py>langgraph_checkpoint_aws shop>valkey-py valkey-py>
			valkey-py>redis-store`,
		"%5\r\n+attributes": `redis-py redis-py(valkey-store) go-redis(,go1.26) jedis node-redis v
			Lettuce(spring-data-valkey) redis-py>valkey-store shop>redis-py`,
	} {
		for library := range strings.FieldsSeq(libraries) {
			c := dialSearch(t, s)
			c.Hello(3)
			for name := range strings.SplitSeq(library, ">") {
				c.MustDo("CLIENT", "SETINFO", "LIB-NAME", name)
			}
			if got := c.run("FT.SEARCH i * NOCONTENT WITHPAYLOADS").Raw; !strings.HasPrefix(string(got), reply) {
				t.Errorf("%s gets %q, want the prefix %q", library, got, reply)
			}
		}
	}
}

func TestInfoForValkey(t *testing.T) {
	const want = `*[+index_name +i ` +
		`+index_definition *[+key_type +HASH +prefixes *[+d] +default_score "1" +score_field +] ` +
		`+attributes *[` +
		`*[+identifier +t +attribute +t +user_indexed_memory :0 +type +TEXT +WITH_SUFFIX_TRIE +0 +NO_STEM +1 +WEIGHT +1] ` +
		`*[+identifier +g +attribute +h +user_indexed_memory :0 +type +TAG +SEPARATOR +, +CASESENSITIVE +0 +size "1"] ` +
		`*[+identifier +n +attribute +n +user_indexed_memory :8 +type +NUMERIC +size "1"] ` +
		`*[+identifier +v +attribute +v +user_indexed_memory :4 +type +VECTOR +index *[+capacity :1 +dimensions :1 ` +
		`+distance_metric +L2 +size "1" +data_type +FLOAT32 ` +
		`+algorithm *[+name +HNSW +m :16 +ef_construction :200 +ef_runtime :10]]]] ` +
		`+num_docs :1 +num_records :4 +total_term_occurrences :3 +num_terms :2 +hash_indexing_failures "0" ` +
		`+backfill_in_progress "0" +backfill_complete_percent "1.000000" +mutation_queue_size "0" ` +
		`+recent_mutations_queue_delay "0 sec" +state +ready ` +
		`+punctuation +. +stop_words *[+of] +with_offsets +1 +min_stem_size :4 +language +english +index_options`

	c := dialSearch(t, testkit.StartSigrun(t, searchArgs()...))
	c.run(`FT.CREATE i PREFIX 1 d PUNCTUATION . STOPWORDS 1 of NOSTEM SCHEMA t TEXT g AS h TAG n NUMERIC
		v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2; HSET d1 t red.red.fox g a n 1 v AAAA; FT.SEARCH i *`)
	c.expect("FT.INFO i LOCAL", want)
	c.expect("FT.INFO i CLUSTER SOMESHARDS", `*[+mode +cluster +index_name +i`)
	c.expect("FT.INFO i CLUSTER", `+backfill_complete_percent_min "1.000000"`)
	c.expect("DEBUG RELOAD; CLIENT SETINFO LIB-NAME valkey-py; FT.INFO i", want)

	c.Hello(3)
	if got := testkit.Show(c.run("FT.INFO i")); strings.Contains(got, "%[") || !strings.Contains(got, "+indexing :0") {
		t.Errorf("FT.INFO in RESP3 = %s, want flat lists with indexing 0", got)
	}
}

func TestRedisOMForNodeGetsItsExactError(t *testing.T) {
	s := testkit.StartSigrun(t)
	for _, name := range []string{"node-redis", "node-redis(shop)", "node-redis; CLIENT SETINFO LIB-NAME shop"} {
		got := dialSearch(t, s).run("CLIENT SETINFO LIB-NAME %s; FT.DROPINDEX nope", name).Text
		if got != "Unknown index name" {
			t.Errorf("%s gets %q, want %q", name, got, "Unknown index name")
		}
	}
}

// valkeyDefinition is an index of valkey-search with the numeric field n.
func valkeyDefinition(name string, db int) string {
	encode := moduletest.Protobuf
	return encode(1, name, 3, 1, 6, encode(1, "n", 2, "n", 3, encode(2, "")), 8, db)
}

func TestIndexesInAFileOfValkeySearch(t *testing.T) {
	s := testkit.StartSigrun(t, searchArgs("--rdbchecksum", "no")...)
	c := dialSearch(t, s)
	c.run("SELECT 2; HSET k n 5; SAVE")

	w := rdb.BeginModuleAux(nil, rdb.NewModuleID("Vk-Search", 1), rdb.AfterKeys, nil)
	w.Uint(0x010000)
	w.Uint(2)
	w.String([]byte(moduletest.Protobuf(1, 1, 3, valkeyDefinition("i", 2))))
	w.String([]byte(moduletest.Protobuf(1, 1, 3, valkeyDefinition("far", 5000))))
	path := filepath.Join(s.Dir, "dump.rdb")
	file, err := os.ReadFile(path)
	testkit.NoError(t, err)
	const endBytes = 9 // the end mark and the checksum
	testkit.NoError(t, os.WriteFile(path, slices.Insert(file, len(file)-endBytes, w.End()...), 0o600))

	c.expect(`DEBUG RELOAD NOSAVE; FT.SEARCH i "@n:[5 5]" NOCONTENT`, `*[:1 "k"]`)
	c.expect("INFO sigrun", "sigrun_index_definitions_left_out:1")
	c.expect("DEBUG RELOAD; FT._LIST", "*[+i]")
}

func TestUpdatesFromAPrimaryWithValkeySearch(t *testing.T) {
	s := testkit.StartSigrun(t, searchArgs()...)
	primary, replica := dialSearch(t, s), dialSearch(t, testkit.StartSigrun(t, searchArgs()...))
	primary.run("SELECT 2; HSET k n 5; SELECT 0")
	replica.await(fmt.Sprintf("REPLICAOF 127.0.0.1 %d; SELECT 2; EXISTS k", s.Port), ":1")
	update := func(id, entry string) { primary.MustDo("DEBUG", "REPLICATE", "FT.INTERNAL_UPDATE", id, entry, "") }

	create := moduletest.Protobuf(4, moduletest.Protobuf(2, valkeyDefinition("i", 2)))
	update("{2}i", create)
	update("{2}i", create)
	update("{2}i", "damaged")
	update("{5000}i", "")
	primary.run("SET last 1")
	replica.await("SELECT 0; EXISTS last", ":1")
	replica.expect(`SELECT 2; FT.SEARCH i "@n:[5 5]" NOCONTENT`, `*[:1 "k"]`)
	replica.expect("INFO sigrun", "sigrun_index_definitions_left_out:2")

	update("{2}i", moduletest.Protobuf(1, 2))
	replica.await("FT._LIST", "*[]")
	primary.expect("FT.INTERNAL_UPDATE i '' ''", "only from a primary")
}
