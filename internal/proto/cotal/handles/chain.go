package handles

import (
	"fmt"
	"io"
	"strings"

	"github.com/cotalctl/cotalctl/wire"
)

// Chain is the result of [CheckChain], in its JSON form.
type Chain struct {
	Schema    string     `json:"schema"`
	Links     []link     `json:"links"`
	Widenings []widening `json:"widenings"`
	OK        bool       `json:"ok"`
}

type link struct {
	File   string `json:"file"`
	ID     string `json:"id"`
	Holder string `json:"holder"`
	Digest string `json:"digest"`
}

type widening struct {
	File    string `json:"file"`
	Line    int    `json:"line"`
	Col     int    `json:"col"`
	Path    string `json:"path"`
	Rule    string `json:"rule"`
	What    string `json:"what"`
	Witness string `json:"witness"`
	Parent  string `json:"parent"` // file of the parent; "" for the first link
}

// subject returns the JSON path, followed by the broken rule unless the path ends with it: "grants[0].commands[1]: mode", or "space".
func (w *widening) subject() string {
	if last := w.Path[strings.LastIndexByte(w.Path, '.')+1:]; last == w.Rule {
		return w.Path
	}
	return strings.TrimPrefix(w.Path+": "+w.Rule, ": ")
}

// CheckChain compares each handle with the one before it. files names where each was read.
func CheckChain(files []string, handles []*wire.Handle) *Chain {
	doc := &Chain{Schema: "cotalctl/handle-chain/v1", Links: []link{}, Widenings: []widening{}}
	for i, h := range handles {
		doc.Links = append(doc.Links, link{files[i], h.ID, h.Holder.Principal.Dot() + "." + h.Holder.LifecycleUID, h.Digest})
		parent, found := "", []wire.Widening{}
		switch {
		case i > 0:
			parent, found = files[i-1], wire.Widenings(handles[i-1], h)
		case h.ParentDigest != "":
			found = append(found, wire.Widening{Path: "parentDigest", Rule: "link", What: "the first handle has a parent; give the whole chain"})
		}
		for _, w := range found {
			line, col := h.Place(w.Path)
			doc.Widenings = append(doc.Widenings, widening{files[i], line, col, w.Path, w.Rule, w.What, w.Witness, parent})
		}
	}
	doc.OK = len(doc.Widenings) == 0
	return doc
}

// PrintChain prints each place where a handle grants more than its parent, or says that there is none.
func PrintChain(w io.Writer, doc *Chain) {
	for _, f := range doc.Widenings {
		fmt.Fprintf(w, "%s:%d:%d: %s: %s\n", f.File, f.Line, f.Col, f.subject(), f.What)
		if f.Witness != "" {
			fmt.Fprintf(w, "  admits   %s\n", f.Witness)
		}
		if f.Parent != "" {
			fmt.Fprintf(w, "  parent   %s\n", f.Parent)
		}
	}
	if doc.OK {
		fmt.Fprintf(w, "%d handles, each within its parent; signatures, issuers, revocations and times were not checked\n", len(doc.Links))
	}
}
