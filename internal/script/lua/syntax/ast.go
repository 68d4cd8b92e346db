// Package syntax parses Lua 5.1 source into a tree in which every name is already
// resolved to a local variable, an upvalue or a global. It reports errors in the words of
// the reference implementation, and bounds the depth of the tree so that a recursive
// walk of it is safe. It knows nothing of values or of running code.
package syntax

// Chunk is a whole source: a function with "..." and no upvalues.
type Chunk struct {
	Function
	Tokens int // number of tokens in the source
	Text   int // total bytes of the string constants
}

// Function is a function as written.
type Function struct {
	Line       int // line of the definition; 0 for a chunk
	Params     []*Local
	Vararg     bool
	Slots      int // number of registers
	Cells      int // number of locals that closures capture
	Upvalues   []Upvalue
	Body       []Stmt
	ParamCells []int // the cell of each parameter, or -1
	Depth      int   // how deep Body nests, at most
}

// Upvalue says where a new closure finds a variable that it captures.
type Upvalue struct {
	FromLocal bool   // the variable is a local of the enclosing function
	Local     *Local // the declaration
	Index     int    // index into the enclosing function's upvalues, unless FromLocal
}

// Local is a local variable. It lives in a slot, or in a cell if a closure captures it.
type Local struct {
	Name         string
	Slot         int
	Captured     bool
	Cell         int
	Assigned     bool // a statement other than its declaration assigns to it
	SetByClosure bool // an inner function assigns to it
	Used         bool // the code mentions it after its declaration
}

// Expressions. Line is the line that a runtime error reports.
type (
	Expr any

	ConstExpr    struct{ Value any } // nil, bool, float64 or string
	VarargExpr   struct{ Line int }
	ArgExpr      struct{} // the legacy "arg" table of a vararg function
	FunctionExpr struct{ Func *Function }
	LocalExpr    struct{ Local *Local }
	UpvalueExpr  struct {
		Index int
		Name  string
	}
	GlobalExpr struct {
		Name string
		Line int
	}
	IndexExpr struct {
		Object, Key Expr
		Line        int
	}
	CallExpr struct {
		Func Expr
		Args []Expr
		Line int
	}
	MethodExpr struct {
		Object Expr
		Name   string
		Args   []Expr
		Line   int
	}
	BinaryExpr struct {
		Op   byte // + - * / % ^ < > l(<=) g(>=) =(==) !(~=)
		X, Y Expr
		Line int
	}
	ConcatExpr struct {
		Parts []Expr
		Line  int
	}
	AndExpr struct{ X, Y Expr }
	OrExpr  struct{ X, Y Expr }
	NotExpr struct{ X Expr }
	NegExpr struct {
		X    Expr
		Line int
	}
	LenExpr struct {
		X    Expr
		Line int
	}
	ParenExpr struct{ X Expr }
	TableExpr struct {
		Items []TableItem
		Array int // positional items
		Hash  int
		Line  int
	}
)

// TableItem is a field of a constructor; a positional one has no key.
type TableItem struct {
	Key, Value Expr
	Line       int
}

// Statements.
type (
	Stmt any

	LocalStmt struct {
		Vars   []*Local
		Values []Expr
		Line   int
	}
	AssignStmt struct {
		Targets []Expr
		Values  []Expr
		Line    int
	}
	CallStmt  struct{ Call Expr }
	DoStmt    struct{ Body []Stmt }
	WhileStmt struct {
		Cond Expr
		Body []Stmt
		Line int
	}
	RepeatStmt struct {
		Body []Stmt
		Cond Expr
		Line int
	}
	IfStmt struct {
		Conds  []Expr
		Bodies [][]Stmt
		Else   []Stmt
	}
	NumForStmt struct {
		Var               *Local
		From, Limit, Step Expr
		Body              []Stmt
		Line, DoLine      int
	}
	GenForStmt struct {
		Vars   []*Local
		Values []Expr
		Base   int // three hidden slots: function, state, control
		Body   []Stmt
		Line   int
	}
	LocalFunctionStmt struct {
		Var  *Local
		Func *FunctionExpr
	}
	ReturnStmt struct {
		Values []Expr
		Line   int
	}
	BreakStmt struct{}
)
