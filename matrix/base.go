package matrix

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/profiles"
)

//go:embed base.yaml
var baseText []byte

// baseFile is the file name that positions in the base contract carry.
const baseFile = "cotalctl/base.yaml"

var parsedBase = sync.OnceValue(func() source.Node { return source.Parse(&source.Report{}, baseFile, baseText) })

// The parts of the base contract that "base:" can ask for.
const (
	partInbox     = "inbox"
	partUserInfo  = "user-info"
	partDuties    = "duties"
	partResiduals = "residuals"
	partConnID    = "connection-id" // not part of "base: true": it is for contracts that write their own inbox row
)

// builtin returns a top-level value of the base contract.
func (l *loader) builtin(key string) source.Node {
	return parsedBase().Reporting(l.r).Map("broker", "topology", "grammars", "duties", "residuals").Get(key)
}

func (l *loader) builtinGrammar(name string) *contract.Grammar {
	n := l.builtin("grammars").Map(spaceName, profiles.ConnID).Get(name)
	g := profiles.Grammar(name, n)
	g.Pos = n.Pos()
	return g
}

// stated returns the value of a key that is required in a strict contract and optional in any other.
func (l *loader) stated(m source.Map, key string) source.Node { return l.types.Stated(m, key) }

func (l *loader) asks(part string) bool { return slices.Contains(l.parts, part) }

// baseParts reads the key "base", which says what parts of the base contract to add. Without the key, no part is added.
func (l *loader) baseParts(n source.Node) {
	usual := []string{partInbox, partUserInfo, partDuties, partResiduals}
	switch {
	case n.IsList():
		l.parts = oneOfList(n, append(usual, partConnID))
	case n.Given() && !n.IsBool():
		n.Wrong("true, or a list such as [inbox, duties]")
	case n.Bool():
		l.parts = usual
	}
	if l.types.Strict && l.asks(partResiduals) {
		n.Reject("a strict contract must declare its own residuals", "write base: [inbox, user-info, duties], or leave out strict")
	}
}

// addBase adds what the contract asked for. It runs after the contract's own profiles, rows and roles are read.
func (l *loader) addBase() {
	l.inboxRows()
	if own := sorted.Keys(l.c.Profiles); l.asks(partUserInfo) && len(own) > 0 {
		l.addRow("USER-INFO", l.builtin("duties").Pos(), own,
			contract.Op{Kind: contract.OpSystem, Verbs: []string{"request"}, Subject: contract.Lit("USER.INFO")})
	}
	if l.asks(partDuties) {
		l.duties()
	}
	l.baseResiduals()
}

var notInRowID = lazy.Regexp(`[^A-Z0-9]+`)

// addRow adds a row of the base contract. The id is derived from name, with a number appended if that id is taken.
func (l *loader) addRow(name string, at problem.Pos, holders []string, op contract.Op) *contract.Row {
	stem := "BASE-" + upperWords(strings.ToUpper(name))
	row := &contract.Row{ID: stem, Pos: at, Builtin: true, Profiles: holders, Op: op, Class: contract.ClassDirect}
	for n := 2; l.rowAt[row.ID] != (problem.Pos{}); n++ {
		row.ID = fmt.Sprintf("%s-%d", stem, n)
	}
	l.rowAt[row.ID], l.c.Rows = at, append(l.c.Rows, row)
	return row
}

// joinTemplate concatenates valid templates and parses the result.
func joinTemplate(texts ...string) contract.Template {
	t, _ := contract.ParseTemplate(strings.Join(texts, ""))
	return t
}
