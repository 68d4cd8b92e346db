package server

// fixtures make the key, or the index, that a word of a sample names. A * stands for a long text in largeReplies, and
// for a short one elsewhere.
var fixtures = map[string]string{
	"text":     "SET text ****",
	"number":   "SET number 5 EX 9999",
	"list":     "RPUSH list a* b* c* d*",
	"long":     "RPUSH long **** ****",
	"set":      "SADD set a* b* c* d* e* f* g* h*",
	"member":   "SADD member ****",
	"hash":     "HSET hash a * b * c * d * n 1; HEXPIRE hash 9999 FIELDS 1 a",
	"zset":     "ZADD zset 1 a* 2 b* 3 c* 4 d* 5 e",
	"scored":   "ZADD scored 1 ****",
	"geo":      "GEOADD geo 1 1 a* 1 1 b* 1 1 c* 1 1 d* 1 1 e",
	"hll":      "PFADD hll a",
	"array":    "ARINSERT array a b c",
	"paths":    "PHMSET paths p FIELDS 1 f v",
	"stream":   unreadStream,
	"pending":  pendingStream,
	"doc":      `JSON.SET doc $ {"a":["**","**"],"b":["**"],"n":1,"s":"x","t":true}`,
	"bloom":    "BF.ADD bloom a",
	"cuckoo":   "CF.ADD cuckoo a",
	"counts":   "CMS.INITBYDIM counts 9 2",
	"top":      "TOPK.RESERVE top 2 99 3 0.9; TOPK.ADD top a** b**",
	"digest":   "TDIGEST.CREATE digest; TDIGEST.ADD digest 1",
	"series":   "TS.ADD series 1 1",
	"sums":     "TS.CREATE sums",
	"ruled":    "TS.CREATE ruled; TS.CREATE rule; TS.CREATERULE ruled rule AGGREGATION SUM 5",
	"vectors":  "VADD vectors VALUES 1 1 a",
	"index":    "FT.CREATE index PREFIX 1 h: SCHEMA t TEXT",
	"alias":    "FT.CREATE aliased PREFIX 1 h: SCHEMA t TEXT; FT.ALIASADD alias aliased",
	"words":    "FT.DICTADD words a",
	"suggests": "FT.SUGADD suggests a 1",
	"library":  "FUNCTION LOAD REPLACE LIBRARY",
}

const unreadStream = "XGROUP CREATE stream g 0 MKSTREAM; XGROUP CREATECONSUMER stream g c; " +
	"XADD stream 1 f *; XADD stream 2 f *; XADD stream 3 f **"

const pendingStream = "XGROUP CREATE pending g 0 MKSTREAM; XADD pending 1 f *; XADD pending 2 f *; " +
	"XADD pending 3 f **; XADD pending 4 f v; XREADGROUP GROUP g owner STREAMS pending >; XDEL pending 4"

// largeReplies are the calls that answer with stored data. Without memory, they have to be refused.
const largeReplies = `
	GETDEL text; GETEX text EX 9999; GETEX text PXAT 1; GETSET text v; SET text v GET; SET text v GET PXAT 1
	LPOP long; LPOP list 4; RPOP long; RPOP list 4; LMPOP 1 list LEFT COUNT 4; RPOPLPUSH long new
	LMOVE long new LEFT RIGHT; LMOVE long long LEFT RIGHT; LMOVEM list new LEFT LEFT COUNT 4 BULK
	LMOVEM list list LEFT RIGHT COUNT 4 OBO; BLPOP long 0; BRPOP long 0; BLMPOP 0 1 list LEFT COUNT 4
	BLMOVE long new LEFT RIGHT 0; BRPOPLPUSH long new 0; BLMOVEM list new LEFT LEFT 0 COUNT 4 OBO
	SPOP member; SPOP set 4; SPOP set 7; SPOP set 8; SORT list ALPHA
	HGETDEL hash FIELDS 4 a b c d; HGETEX hash EX 9999 FIELDS 4 a b c d; HGETEX hash PXAT 1 FIELDS 4 a b c d
	HGETEX hash FIELDS 4 a a a a
	ZPOPMIN zset 4; ZPOPMAX scored; ZMPOP 1 zset MIN COUNT 4; BZPOPMIN scored 0; BZPOPMAX scored 0
	BZMPOP 0 1 zset MIN COUNT 4; ZMOVE zset new MIN COUNT 4; BZMOVE zset new MIN 0 COUNT 4
	ZMOVEMEMBER scored new MEMBERS 1 ****; GEORADIUS geo 1 1 9 km; GEORADIUSBYMEMBER geo e 9 km
	XREADGROUP GROUP g c BLOCK 0 STREAMS stream >; XREADGROUP GROUP g c NOACK STREAMS stream >
	XREADGROUP GROUP g owner STREAMS pending 0; XREADGROUP GROUP g c CLAIM 0 STREAMS pending >
	XREADGROUP GROUP g owner STREAMS stream pending > 0
	XCLAIM pending g c 0 4 1 2 3 LASTID 9; XCLAIM stream g c 0 1 2 3 FORCE; XAUTOCLAIM pending g c 0 0
	JSON.ARRPOP doc $["a","b"]; TOPK.INCRBY top x 99 y 99`

// smallReplies are calls of all other writes.
const smallReplies = `
	APPEND text x; DECR number; DECRBY number 2; INCR number; INCRBY number 2; INCRBYFLOAT number 0.5; INCREX number
	DELEX text; DELIFEQ number 5; MSET a 1 b 2; MSETEX 1 a 1 EX 9999; MSETNX a 1; PSETEX a 9999999 v; SETEX a 9999 v
	SET a v; SETNX a v; SETRANGE text 1 x; SETBIT text 1 0; BITOP NOT new text; BITFIELD text INCRBY u8 0 1 GET u8 0
	COPY text new; DEL text; UNLINK text; MOVE text 1; RENAME text new; RENAMENX text new; PERSIST number
	EXPIRE text 9999; PEXPIRE text 9999999; EXPIREAT text 9999999999; PEXPIREAT text 9999999999999
	RESTORE new 0 PAYLOAD; RESTORE-ASKING new 0 PAYLOAD; SORT list ALPHA STORE new; FLUSHALL; FLUSHDB; SWAPDB 0 1
	FUNCTION DELETE library; FUNCTION FLUSH; FUNCTION LOAD REPLACE LIBRARY; FUNCTION RESTORE FUNCTIONS REPLACE
	LINSERT list BEFORE a* x; LPUSH list x; LPUSHX list x; RPUSH list x; RPUSHX list x; LREM list 0 a*
	LSET list 0 x; LTRIM list 1 1
	SADD set x; SREM set a*; SMOVE set new a*; SDIFFSTORE new set; SINTERSTORE new set; SUNIONSTORE new set
	HDEL hash a; HSET hash x 1; HMSET hash x 1; HSETNX hash x 1; HSETEX hash EX 9999 FIELDS 1 x 1; HINCRBY hash n 1
	HINCRBYFLOAT hash n 0.5; HPERSIST hash FIELDS 2 a b; HEXPIRE hash 9999 FIELDS 2 a b
	HPEXPIRE hash 9999999 FIELDS 2 a b; HEXPIREAT hash 1 FIELDS 2 a b; HPEXPIREAT hash 1 FIELDS 2 a b
	ZADD zset 1 x; ZINCRBY zset 1 e; ZREM zset e; ZREMRANGEBYLEX zset - +; ZREMRANGEBYRANK zset 0 1
	ZREMRANGEBYSCORE zset 1 2; ZDIFFSTORE new 1 zset; ZINTERSTORE new 1 zset; ZUNIONSTORE new 1 zset
	ZRANGESTORE new zset 0 1; GEOADD geo 2 2 x; GEOSEARCHSTORE new geo FROMMEMBER e BYRADIUS 9 km
	GEORADIUS geo 1 1 9 km STORE new; PFADD hll b; PFMERGE new hll; PFDEBUG GETREG hll
	ARDEL array 0; ARDELRANGE array 0 1; ARINSERT array x; ARMSET array 5 x; ARRING array 2 x; ARSEEK array 9
	ARSET array 5 x; PHDEL paths p FIELDS 1 f; PHMSET paths q FIELDS 1 f v; PHPATHDEL paths p
	PHSET paths q FIELDS 1 f v
	XADD stream 9 f v; XDEL stream 1; XDELEX stream IDS 2 1 2; XTRIM stream MAXLEN 1; XSETID stream 9
	XACK pending g 1; XACKDEL pending g IDS 2 1 2; XNACK pending g FAIL IDS 1 1; XCLAIM pending g c 0 1 JUSTID
	XAUTOCLAIM pending g c 0 0 JUSTID; XCFGSET stream IDMP-MAXSIZE 5; XIDMPRECORD stream p i 1-0
	XGROUP CREATE stream h 0; XGROUP CREATECONSUMER stream g d; XGROUP DELCONSUMER pending g owner
	XGROUP DESTROY stream g; XGROUP SETID stream g 2
	JSON.ARRAPPEND doc $.a 1; JSON.ARRINSERT doc $.a 0 1; JSON.ARRTRIM doc $.a 0 0; JSON.CLEAR doc; JSON.DEL doc $.a
	JSON.FORGET doc $.a; JSON.MERGE doc $.n 2; JSON.MSET doc $.n 2; JSON.SET doc $.n 2; JSON.TOGGLE doc $.t
	JSON.NUMINCRBY doc $.n 2; JSON.NUMMULTBY doc $.n 2; JSON.NUMPOWBY doc $.n 2; JSON.STRAPPEND doc $.s "y"
	BF.ADD bloom b; BF.MADD bloom b c; BF.INSERT bloom ITEMS b c; BF.RESERVE new 0.1 9; CF.RESERVE new 9
	CF.ADD cuckoo b; CF.ADDNX cuckoo b; CF.INSERT cuckoo ITEMS b c; CF.INSERTNX cuckoo ITEMS b c; CF.DEL cuckoo a
	CF.COMPACT cuckoo; CMS.INCRBY counts a 1 b 1; CMS.INITBYDIM new 9 2; CMS.INITBYPROB new 0.1 0.1
	CMS.MERGE counts 1 counts; TOPK.ADD top x y; TOPK.RESERVE new 2; TDIGEST.ADD digest 2; TDIGEST.CREATE new
	TDIGEST.MERGE new 1 digest; TDIGEST.RESET digest
	TS.ADD series 2 1; TS.MADD series 2 1 series 3 1; TS.ALTER series RETENTION 9; TS.CREATE new; TS.DEL series 0 9
	TS.INCRBY series 1 TIMESTAMP 2; TS.DECRBY series 1 TIMESTAMP 2; TS.CREATERULE series sums AGGREGATION SUM 5
	TS.DELETERULE ruled rule; VADD vectors VALUES 1 2 b; VREM vectors a; VSETATTR vectors a {}
	FT.CREATE new SCHEMA t TEXT; FT.ALTER index SCHEMA ADD u TAG; FT.DROPINDEX index; FT.ALIASADD new index
	FT.ALIASUPDATE alias index; FT.ALIASDEL alias; FT.DICTADD words b; FT.DICTDEL words a; FT.SYNUPDATE index g a b
	FT.SUGADD suggests b 1; FT.SUGDEL suggests a`

// onlyOK are the writes that cannot run on this test's server, with the reason. They answer with a status, which asks
// for no memory.
var onlyOK = map[string]string{
	"migrate":           "needs another server",
	"cluster|flushslot": "needs a cluster",
	"trimslots":         "needs a cluster",
	"ft.dropmarked":     "comes only from a primary or the server itself",
	"bf.load":           "needs a dump",
	"bf.loadchunk":      "needs a dump",
	"cf.loadchunk":      "needs a dump",
}
