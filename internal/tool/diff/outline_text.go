package diff

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

const (
	outlineCaveat = "An outline does not compare access. For that, use --view access."
	changeColumn  = 14 // columns before the items of a line
)

var changeOrder = []string{removed, added, rekeyed, changed}

func heading(kind string) string { return strings.ToUpper(kind[:1]) + kind[1:] + "s" }

// items selects by kind, and by change unless that is "".
func (o *Outline) items(kind, change string) []Item {
	return slices.DeleteFunc(slices.Clone(o.Items), func(i Item) bool { return i.Kind != kind || i.Change != cmp.Or(change, i.Change) })
}

func (o *Outline) verdict() string {
	if len(o.Items) == 0 {
		return "the same rails, stores, consumers and profiles."
	}
	var counts []string
	for _, change := range changeOrder {
		if n := len(o.items(kindRail, change)); n > 0 {
			counts = append(counts, textfmt.Count(n, kindRail)+" "+change)
		}
	}
	return cmp.Or(strings.Join(counts, ", "), "the same rails") + "."
}

// commonRoot returns the subject prefix that the text abbreviates as "~", or "" if the rails have different prefixes.
func (o *Outline) commonRoot() (root string) {
	for _, item := range o.items(kindRail, "") {
		own := rootOf(item.Name)
		if root = cmp.Or(root, own); own != "" && own != root {
			return ""
		}
	}
	return root
}

// Write prints the outline. It names every rail and shortens other long lists.
func (o *Outline) Write(s textfmt.Screen) {
	s.Line(textfmt.Bold, o.Before+" → "+o.After+": "+o.verdict())
	root := o.commonRoot()
	if root != "" {
		s.Line(textfmt.Plain, "~ stands for "+strings.TrimSuffix(root, "."))
	}
	fmt.Fprintln(s)
	for _, kind := range outlineKinds {
		if len(o.items(kind, "")) > 0 {
			s.Line(textfmt.Bold, heading(kind))
		}
		for _, change := range changeOrder {
			label := "  " + change
			for _, text := range itemLines(o.items(kind, change)) {
				if root != "" {
					text = strings.ReplaceAll(text, root, "~.")
				}
				for _, line := range textfmt.Wrap(textfmt.Clean(text), s.Width-changeColumn) {
					fmt.Fprintf(s, "%-*s%s\n", changeColumn, label, line)
					label = ""
				}
			}
		}
	}
	if len(o.Items) > 0 {
		fmt.Fprintln(s)
	}
	s.Line(textfmt.Plain, outlineCaveat)
}

// itemLines describes items of one kind and change: one list of names, or a line for each item whose forms differ.
func itemLines(items []Item) (lines []string) {
	var names []string
	for _, i := range items {
		forms := cmp.Or(textfmt.Some(i.Before, 3), "(none)") + " → " + cmp.Or(textfmt.Some(i.After, 3), "(none)")
		switch {
		case i.Change == removed || i.Change == added:
			names = append(names, i.Name)
		case i.Kind == kindRail || i.Kind == kindConsumer: // the forms begin with the name
			lines = append(lines, forms)
		default:
			lines = append(lines, i.Name+": "+forms)
		}
	}
	switch {
	case len(names) == 0:
		return lines
	case items[0].Kind == kindRail || items[0].Kind == kindCatchAll:
		return []string{strings.Join(names, ", ")}
	}
	return []string{textfmt.Some(names, 4)}
}

// WriteMarkdown prints the outline with every name.
func (o *Outline) WriteMarkdown(w io.Writer) {
	fmt.Fprintf(w, "%s → %s: %s\n", codeSpans(o.Before), codeSpans(o.After), o.verdict())
	for _, kind := range outlineKinds {
		if len(o.items(kind, "")) > 0 {
			fmt.Fprintf(w, "\n### %s\n\n", heading(kind))
		}
		for _, change := range changeOrder {
			var names []string
			for _, i := range o.items(kind, change) {
				if change == removed || change == added {
					names = append(names, i.Name)
				} else {
					fmt.Fprintf(w, "- **%s** %s: %s → %s\n", change, codeSpans(i.Name), codeSpans(i.Before...), codeSpans(i.After...))
				}
			}
			if len(names) > 0 {
				fmt.Fprintf(w, "- **%s** %s\n", change, codeSpans(names...))
			}
		}
	}
	fmt.Fprintf(w, "\n%s\n", outlineCaveat)
}

// codeSpans lists texts as Markdown code, so that none can become a link or a mention.
func codeSpans(texts ...string) string {
	var spans []string
	for _, text := range texts {
		text = textfmt.Clean(text)
		fence := strings.Repeat("`", strings.Count(text, "`")+1)
		if len(fence) > 1 {
			text = " " + text + " "
		}
		spans = append(spans, fence+text+fence)
	}
	return cmp.Or(strings.Join(spans, ", "), "(none)")
}
