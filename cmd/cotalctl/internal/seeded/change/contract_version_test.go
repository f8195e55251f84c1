//go:build integration

package change

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file writes a version of the contract, by editing the text of the export.

// contractPart is a place in the contract.
type contractPart struct {
	kind string // store, durable, setting (of a durable), row, addition or comment
	id   string
	key  string // of a store, setting or row; "" is the whole row
}

func (p contractPart) String() string { return strings.TrimSpace(p.kind + " " + p.id + " " + p.key) }

// contractVersion has the parts that differ from the export, with their values.
type contractVersion map[contractPart]string

var (
	contractHasNotes = contractPart{kind: "addition", id: "NOTES"}
	contractHasCopy  = contractPart{kind: "addition", id: "COPY"}

	contractNotesFilter = contractPart{"setting", "notesD", "filter"} // it can change only together with the name
)

const (
	contractResources = "resources.yaml"
	contractAddedRows = "rows-subjects-stores.yaml"
)

// The stream NOTES is one that a user adds, with a durable and its rows.
const (
	contractNotesStream = `  NOTES:
    name: "NOTES_{space}"
    subjects: ["{P}.notes.>"]
    account: space
    deny_purge: false
    update: true
    protect: [storage]
    cite: test
    owners: {write: [operator], read: [observer, provisioner]}

`
	contractNotesDurable = `  notesD:
    name: "notetaker"
    stream: NOTES
    filter: "{P}.notes.a.>"
    standing: true
    start: all
    ack: explicit
    ack_wait: 60s
    max_deliver: -1
    unique: one literal
    cite: test

`
)

const contractCopyStream = `  COPY:
    name: "COPY_{space}"
    subjects: ["{P}.copy.>"]
    sources: [DM]
    account: space
    cite: test
    owners: {write: [], read: [operator, provisioner]}

`

// contractAdditions has the rows that a version can add. SPY breaks an invariant.
var contractAdditions = map[string]string{
	"NOTES": `
- {id: NOTES-SEND, profile: operator, publish: "{P}.notes.a.*", class: direct, cite: test}
- {id: NOTES-MAKE, profile: provisioner, consume: {durable: notesD, verbs: [create, info]}, class: mediated, cite: test}
- id: NOTES-BIND
  profile: observer
  consume: {durable: notesD, verbs: [info, next, ack]}
  class: direct
  cite: test

`,
	"COPY-READ": `
- {id: COPY-READ, profile: operator, read: {stream: COPY, how: msg-get, why: data}, class: direct, cite: test}
`,
	"COPY-API": `
- {id: COPY-API, profile: operator, api: "STREAM.MSG.GET.{COPY}", class: direct, cite: test}
`,
	"SPY": `
- {id: SPY, profile: operator, subscribe: "{P}.inst.>", class: direct, cite: test}
`,
	"SECOND-DM-BIND": `
- {id: SECOND-DM-BIND, profile: agent, when: {reads: direct}, consume: {durable: dmD, verbs: [next, ack]}, class: direct, cite: test}
`,
}

// contractDurableWords has the first word of each durable's name. The invariants spell it too.
var contractDurableWords = map[string]string{"dmD": "dm_", "dlvD": "dlv_", "svcD": "svc_", "fanout": "fanout", "notesD": "notetaker"}

func contractIsBucket(store string) bool { return store == strings.ToLower(store) }

// contractExportedName returns the name that the export gives a store.
func contractExportedName(store string) string {
	if contractIsBucket(store) {
		return "cotal_" + store + "_{space}"
	}
	return store + "_{space}"
}

// stream returns the name of a store's stream on the server, or "" if the version lacks the store.
func (v contractVersion) stream(store string) string {
	if store == "NOTES" && v[contractHasNotes] == "" {
		return ""
	}
	name := cmp.Or(v[contractPart{"store", store, "name"}], contractExportedName(store))
	if contractIsBucket(store) {
		name = "KV_" + name
	}
	return strings.Replace(name, "{space}", contractSpace, 1)
}

// consumer returns a durable's name on the server, as STREAM/NAME.
func (v contractVersion) consumer(d contractDurable) string {
	return v.stream(d.store) + "/" + v[contractPart{kind: "durable", id: d.id}] + d.name
}

func (v contractVersion) parts() []contractPart {
	return slices.SortedFunc(maps.Keys(v), func(a, b contractPart) int { return strings.Compare(a.String(), b.String()) })
}

// changedFrom returns the parts that differ from an older version.
func (v contractVersion) changedFrom(old contractVersion) contractVersion {
	changed := contractVersion{}
	for _, part := range slices.Concat(old.parts(), v.parts()) {
		if old[part] != v[part] {
			changed[part] = cmp.Or(v[part], "as exported")
		}
	}
	return changed
}

func (v contractVersion) String() (text string) {
	for _, part := range v.parts() {
		text += fmt.Sprintf("\n      %s: %s", part, v[part])
	}
	return text
}

// edit returns the text of an exported file in this version.
func (v contractVersion) edit(file, text string) string {
	if file == contractResources && v[contractHasNotes] != "" {
		text = strings.Replace(text, "\nstreams:\n", "\nstreams:\n"+contractNotesStream, 1)
		text = strings.Replace(text, "\nconsumers:\n", "\nconsumers:\n"+contractNotesDurable, 1)
	}
	for _, part := range v.parts() {
		switch {
		case part.kind == "store" && file == contractResources:
			text = contractSetKey(text, "\n  "+part.id+":", "    ", part.key, v[part])
		case part.kind == "setting" && file == contractResources:
			stores, consumers, _ := strings.Cut(text, "\nconsumers:")
			text = stores + "\nconsumers:" + contractSetKey(consumers, "\n  "+part.id+":", "    ", part.key, v[part])
		case part == contractHasCopy && file == contractResources:
			text = strings.Replace(text, "\nstreams:\n", "\nstreams:\n"+contractCopyStream, 1)
		case part.kind == "row":
			text = contractSetKey(text, "\n- id: "+part.id+"\n", "  ", part.key, v[part])
		case part.kind == "durable":
			word := contractDurableWords[part.id]
			text = strings.ReplaceAll(text, `name: "`+word, `name: "`+v[part]+word)
			text = strings.ReplaceAll(text, "}."+word, "}."+v[part]+word)
		case part.kind == "addition" && file == contractAddedRows:
			text += contractAdditions[part.id]
		case part.kind == "comment" && file == part.id:
			text = "# " + v[part] + "\n" + text
		}
	}
	return text
}

// contractSetKey sets a key of the YAML block from head to the next empty line, if the text has that block. The key "" removes the block.
func contractSetKey(text, head, indent, key, value string) string {
	before, rest, found := strings.Cut(text, head)
	if !found {
		return text
	}
	block, after, _ := strings.Cut(rest, "\n\n")
	if key == "" {
		return before + "\n" + after
	}
	oldValue := regexp.MustCompile(`\n` + indent + key + `:.*(\n` + indent + ` .*)*`)
	return before + oldValue.ReplaceAllString(head+block, "") + "\n" + indent + key + ": " + value + "\n\n" + after
}

// keepsWholeExport is true for one history in ten. Most of a run is spent on parsing and auditing, so the others leave out the
// documentation, the invariants and most rows of the control surface.
func (w *contractWorld) keepsWholeExport() bool { return w.seed%10 == 0 }

var (
	contractSpareFiles = regexp.MustCompile(`\.rego$|^(fixtures|invariants|rows-subjects-(control|serve|auth|run))`)
	contractSpareText  = regexp.MustCompile(`\n *#.*|\n(strict|families|residuals|cutover):.*(\n+[ #].*)*|` +
		`\n    owners:.*(\n     .*)*|\n +residuals: \[[^\]]*\].*|\n +cite: "[^"]*".*`)
)

// contractDuties returns the rows of an account that replace those which follow from the owners of the stores.
func contractDuties(account string) string {
	return fmt.Sprintf(`
- {id: MAKE-%[1]s, profile: provisioner, account: %[2]s, each: ["[CREATE, UPDATE, INFO] as verb"], api: "STREAM.{verb}.>"}
- {id: LIST-%[1]s, profile: inspector, account: %[2]s, each: ["['STREAM.INFO', 'CONSUMER.LIST'] as verb"], api: "{verb}.>"}
`, strings.ToUpper(account), account)
}

func (w *contractWorld) export(folder string) {
	rig.Command(w, 0, "matrix", "export", folder)
	for _, file := range slices.Concat(w.glob(filepath.Join(folder, "*.yaml")), w.glob(filepath.Join(folder, "*", "*"))) {
		if !w.keepsWholeExport() && contractSpareFiles.MatchString(filepath.Base(file)) {
			natstest.OK(w, os.Remove(file))
			continue
		}
		w.exported[file] = w.read(file)
	}
	if !w.keepsWholeExport() {
		w.exported[filepath.Join(folder, contractAddedRows)] += contractDuties("space") + contractDuties("authority")
	}
}

func (w *contractWorld) write(v contractVersion) {
	longAgo := time.Now().Add(-time.Minute)
	for file, text := range w.exported {
		text = v.edit(filepath.Base(file), text)
		if !w.keepsWholeExport() {
			text = contractSpareText.ReplaceAllString(text, "")
		}
		natstest.OK(w, os.WriteFile(file, []byte(text), 0o600))
		natstest.OK(w, os.Chtimes(file, longAgo, longAgo)) // cotalctl waits for a file that was just written
	}
}
