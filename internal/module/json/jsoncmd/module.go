// Package jsoncmd has the commands of JSON documents. Their replies and errors are those of RedisJSON.
// docs/internals/differences.md lists the differences. Valkey's clients get some of valkey-json instead (valkey.go).
//
// Each command takes a path. To a JSONPath it replies with an array that has an entry for each match, and null for a
// match of the wrong kind. To a legacy path it replies with one value or an error.
//
// A command that only reads runs on a [reader], which writes each match to the reply as it finds it. The other commands
// run on a [writer], which collects and checks all matches before it changes the first.
package jsoncmd

import (
	"embed"
	"errors"
	"math"
	"strings"
	"sync"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module"
	"sigrun/internal/sys/logs"
)

// Module is the JSON commands, which other servers get from RedisJSON.
var Module = module.Register(module.Module{
	Info:   command.ModuleInfo{Name: "ReJSON", Version: 20803},
	Config: config.Module{File: "json", Prefix: "json."},
	Specs:  rows,
	Errors: command.ErrorPhrases{
		Syntax: []string{"wrong format", "wrong reply format", "error occurred on position"},
		Data:   []string{"must be created at the root"},
	},
	Start: start,

	Reference: referenceText,
})

//go:embed reference
var referenceText embed.FS

// settingMaxDocumentSize is in bytes, and 0 for no limit. It has the name that Valkey's JSON module gives it.
var settingMaxDocumentSize = config.Define(config.Row{
	Name: "json.max-document-size", Kind: config.Size(0, math.MaxInt64), Default: "0", Flags: config.Hidden,
})

// settingMaxDepth limits the nesting depth of documents. It has the name that Valkey's JSON module gives it, and can
// only lower jsondoc.MaxDepth.
var settingMaxDepth = config.Define(config.Row{
	Name: "json.max-path-limit", Kind: config.Integer(0, math.MaxInt32), Default: "128", Flags: config.Hidden,
})

var _ = config.Define(config.Row{
	Name: "json.debug-mode", Kind: config.YesOrNo, Default: "no", Flags: config.Hidden | config.NoEffect,
})

// Redis 8.12 has this setting. With "yes" it creates the missing parents of a path, and passes the command on as it is.
// So to ignore it would lose data.
var _ = config.Define(config.Row{
	Name: "json-auto-create-deep-paths", Kind: config.Checked(onlyNo), Default: "no", Flags: config.Hidden,
})

func onlyNo(text string) error {
	if !strings.EqualFold(text, "no") {
		return errors.New("Sigrun does not create the missing parents of a JSON path, so the value must be 'no'")
	}
	return nil
}

var readCommands = map[string]func(*reader) error{
	"json.arrindex":     arrIndex,
	"json.arrlen":       arrLen,
	"json.debug|depth":  debugDepth,
	"json.debug|fields": debugFields,
	"json.debug|help":   debugHelp,
	"json.debug|memory": debugMemory,
	"json.get":          get,
	"json.mget":         mget,
	"json.objkeys":      objKeys,
	"json.objlen":       objLen,
	"json.resp":         respForm,
	"json.strlen":       strLen,
	"json.type":         typeOf,
}

var writeCommands = map[string]func(*writer) error{
	"json.arrappend": arrAppend,
	"json.arrinsert": arrInsert,
	"json.arrpop":    arrPop,
	"json.arrtrim":   arrTrim,
	"json.clear":     clearValues,
	"json.del":       del,
	"json.forget":    del,
	"json.merge":     merge,
	"json.mset":      mset,
	"json.numincrby": addition.run,
	"json.nummultby": multiplication.run,
	"json.numpowby":  power.run,
	"json.set":       set,
	"json.strappend": strAppend,
	"json.toggle":    toggle,
}

func start(env *module.Env) *module.Instance {
	return &module.Instance{
		Handlers: handlers(env.Config.Int),
		Reconcile: func(c *command.Ctx, err error) (again bool, failure error) {
			again, failure = reconcile(c, err)
			if again { // a key has been changed on a guess, so the operator should know
				env.ClientLogf(logs.Notice, "A replayed %s came from a server that handles emptied JSON "+
					"documents differently. The key was adjusted to match that server.", c.Spec.Name)
			}
			return again, failure
		},
	}
}

// handlers returns the handlers of one server. setting reads its settings.
//
// Readers and writers are pooled with their buffers, so that usual commands allocate nothing.
func handlers(setting func(config.ID) int64) map[string]command.Handler {
	all := map[string]command.Handler{}

	readers := &sync.Pool{New: func() any { return new(reader) }}
	for name, run := range readCommands {
		all[name] = func(ctx *command.Ctx) error {
			r := readers.Get().(*reader)
			r.begin(ctx)
			err := run(r)
			if err != nil && r.forValkey() {
				err = valkeyError(err)
			}
			if r.end(err) {
				readers.Put(r)
			}
			return err
		}
	}

	writers := &sync.Pool{New: func() any { return &writer{setting: setting} }}
	for name, run := range writeCommands {
		all[name] = func(ctx *command.Ctx) error {
			w := writers.Get().(*writer)
			w.begin(ctx)
			w.parser.LowerDepth = int(setting(settingMaxDepth))
			err := run(w)
			if err != nil && w.forValkey() {
				err = w.valkeyError(err)
			}
			if w.end(err) && w.hasSmallBuffers() {
				writers.Put(w)
			}
			return err
		}
	}

	for _, name := range resp2Commands {
		all[name] = module.InRESP2ForValkey(all[name])
	}
	return all
}
