package bloomcmd

import (
	"embed"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module"
)

// Module is the BF, CF, CMS, TOPK and TDIGEST commands, which other servers get from RedisBloom.
var Module = module.Register(module.Module{
	Info: command.ModuleInfo{Name: "bf", Version: 20802},
	Config: config.Module{
		File: "bloom", Prefix: "bf-", Renamed: map[string]string{"cfmaxexpansions": "cf-max-expansions"},
	},
	Specs: slices.Concat(bloomRows, cuckooRows, countMinRows, topKRows, digestRows),
	Errors: command.ErrorPhrases{
		Syntax: []string{
			"wrong keyword", "needs to be", "bad capacity", "bad error rate", "bad expansion",
			"number cannot be negative", // Redis 8.12 has negative increments
		},
		Data: []string{"invalid chunk", "invalid offset", "invalid position", "invalid header"},
	},
	Start: start,

	Reference: referenceText,
})

//go:embed reference
var referenceText embed.FS

// instance is the module in one server. Its methods are the handlers that depend on settings.
type instance struct{ config *config.Store }

func start(env *module.Env) *module.Instance {
	in := &instance{env.Config}
	return &module.Instance{Handlers: map[string]command.Handler{
		"bf.reserve":   in.bloomReserve,
		"bf.add":       in.bloomAdd,
		"bf.madd":      in.bloomAdd,
		"bf.insert":    in.bloomInsert,
		"bf.exists":    bloomExists,
		"bf.mexists":   bloomExists,
		"bf.card":      bloomCard,
		"bf.info":      in.bloomInfo,
		"bf.debug":     bloomDebug,
		"bf.scandump":  bloomScanDump,
		"bf.loadchunk": in.bloomLoadChunk,
		"bf.load":      bloomLoad,

		"cf.reserve":   in.cuckooReserve,
		"cf.add":       in.cuckooAdd(always),
		"cf.addnx":     in.cuckooAdd(onlyIfNew),
		"cf.insert":    in.cuckooInsert(always),
		"cf.insertnx":  in.cuckooInsert(onlyIfNew),
		"cf.exists":    cuckooExists,
		"cf.mexists":   cuckooExists,
		"cf.count":     cuckooCount,
		"cf.del":       cuckooDel,
		"cf.compact":   cuckooCompact,
		"cf.info":      cuckooInfo,
		"cf.debug":     cuckooDebug,
		"cf.scandump":  cuckooScanDump,
		"cf.loadchunk": in.cuckooLoadChunk,

		"cms.initbydim":  in.countMinInit(gridBySize),
		"cms.initbyprob": in.countMinInit(gridByError),
		"cms.incrby":     countMinIncrBy,
		"cms.query":      countMinQuery,
		"cms.merge":      countMinMerge,
		"cms.info":       countMinInfo,

		"topk.reserve": in.topKReserve,
		"topk.add":     topKAdd,
		"topk.incrby":  topKIncrBy,
		"topk.query":   topKQuery,
		"topk.count":   topKCount,
		"topk.list":    topKList,
		"topk.info":    topKInfo,

		"tdigest.create":       digestCreate,
		"tdigest.reset":        digestReset,
		"tdigest.add":          digestAdd,
		"tdigest.merge":        in.digestMerge,
		"tdigest.info":         digestInfo,
		"tdigest.min":          digestExtreme(writeByRank),
		"tdigest.max":          digestExtreme(writeByReverseRank),
		"tdigest.quantile":     digestQuery(parseQuantile, writeQuantile),
		"tdigest.cdf":          digestQuery(numberNamed("cdf"), writeCDF),
		"tdigest.rank":         digestQuery(numberNamed("value"), writeRank),
		"tdigest.revrank":      digestQuery(numberNamed("value"), writeReverseRank),
		"tdigest.byrank":       digestQuery(parseRank, writeByRank),
		"tdigest.byrevrank":    digestQuery(parseRank, writeByReverseRank),
		"tdigest.trimmed_mean": digestTrimmedMean,
	}}
}
