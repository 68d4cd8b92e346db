package module

import (
	"slices"
	"testing"

	"sigrun/internal/command"
)

func TestRegister(t *testing.T) {
	t.Cleanup(func() { registered = nil })
	sub := &command.Spec{Name: "z.config|get", Syntax: "name", Flags: command.ReadOnly}
	top := &command.Spec{Name: "z.config", Arity: -2, Sub: []*command.Spec{sub}}
	zebra := Register(Module{Info: command.ModuleInfo{Name: "zebra"}, Specs: []*command.Spec{top}})
	ant := Register(Module{Info: command.ModuleInfo{Name: "ant"}})
	moth := Register(Module{Info: command.ModuleInfo{Name: "moth"}})

	if !slices.Equal(Registered(), []*Module{ant, moth, zebra}) {
		t.Error("Registered is not sorted by name")
	}
	for _, row := range []*command.Spec{top, sub} {
		// A command table tells modules apart by the address of their Info.
		if row.Module != &zebra.Info || !row.Is(command.Module) || row.Group != "module" {
			t.Errorf("%s does not belong to its module: %+v", row.Name, row)
		}
	}
	if sub.Arity != 3 || !sub.Is(command.ReadOnly) {
		t.Errorf("the subcommand lacks the arity of its syntax, or lost its own flag: %+v", sub)
	}
}
