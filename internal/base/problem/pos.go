package problem

import (
	"cmp"
	"fmt"
)

// Pos is where something was declared. The zero value means "not from a file".
type Pos struct {
	File string
	Line int
	Col  int
}

// String renders file:line:col, or "" for the zero value.
func (p Pos) String() string {
	if p == (Pos{}) {
		return ""
	}
	return fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Col)
}

// Compare orders positions by file, line and column.
func (p Pos) Compare(q Pos) int {
	return cmp.Or(cmp.Compare(p.File, q.File), cmp.Compare(p.Line, q.Line), cmp.Compare(p.Col, q.Col))
}

// Null is an explicit null in a file. It is neither absent nor a valid value. The code that knows the expected type reports it as an error.
type Null struct{}

func (Null) String() string { return "null" }
