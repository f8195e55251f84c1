//go:build integration

package change

import (
	"fmt"
	"maps"
	"strings"
)

// This file draws the next version of the contract.

// contractDraft is a version that is being edited.
type contractDraft struct {
	*changeDice
	version contractVersion
	state   contractState
}

// contractEdits lists the kinds of edit. One that is listed twice is drawn twice as often.
var contractEdits = []func(contractDraft){
	contractDraft.limitStream, contractDraft.limitStream, contractDraft.limitStream, contractDraft.limitBucket,
	contractDraft.changeRetention, contractDraft.renameStore, contractDraft.toggleStream, contractDraft.narrowSubjects,
	contractDraft.renameDurable, contractDraft.editConsumeRow, contractDraft.editConsumeRow, contractDraft.editOtherRow,
	contractDraft.addRow, contractDraft.conflict, contractDraft.comment, contractDraft.undoOnePart, contractDraft.toggleDiscard,
}

// draw returns a version that differs from the applied one.
func (w *contractWorld) draw(state contractState) contractVersion {
	d := contractDraft{w.dice, maps.Clone(w.applied), state}
	for maps.Equal(d.version, w.applied) {
		switch {
		case w.seed%4 == 1 && d.chance(80):
			d.editNotesDurable()
			if d.chance(30) {
				d.editNotesDurable()
			}
		case len(w.earlier) > 0 && d.chance(15):
			last := w.earlier[len(w.earlier)-1]
			d.version = maps.Clone(changePick(w.dice, last, last, changePick(w.dice, w.earlier...)))
		case d.chance(15): // often two harms
			d.limitStream()
			changePick(w.dice, d.limitStream, d.editConsumeRow, d.renameDurable)()
		case d.chance(20):
			changePick(w.dice, contractEdits...)(d)
			changePick(w.dice, contractEdits...)(d)
		default:
			changePick(w.dice, contractEdits...)(d)
		}
	}
	return d.version
}

func (d contractDraft) pick(from ...string) string { return changePick(d.changeDice, from...) }

// pickStore picks among those of the stores that the version has.
func (d contractDraft) pickStore(from ...string) string {
	for {
		store := d.pick(from...)
		if d.version.stream(store) != "" {
			return store
		}
	}
}

func (d contractDraft) set(store, key string, value any) {
	d.version[contractPart{"store", store, key}] = fmt.Sprint(value)
}

// toggle gives a part a value, or restores the part if it has that value.
func (d contractDraft) toggle(part contractPart, value string) {
	if d.version[part] == value {
		delete(d.version, part)
		return
	}
	d.version[part] = value
}

// unprotect mostly lifts the protection of a store's settings, which would refuse an edit before its harm is measured.
func (d contractDraft) unprotect(store string) {
	if d.chance(80) {
		d.set(store, "protect", "[storage]")
	}
}

// around returns a limit that is below, at or above what is stored.
func (d contractDraft) around(stored uint64) int {
	n := int(stored)
	return max(1, changePick(d.changeDice, n/2, n/2, n-1, n, n+1, 100*(n+1)))
}

func (d contractDraft) limitSize(store string) {
	stored := d.state.streams[d.version.stream(store)].State
	if d.chance(60) {
		d.set(store, "max_msgs", d.around(stored.Msgs))
		return
	}
	d.set(store, "max_bytes", d.around(stored.Bytes))
}

// limitAge sets an age that all messages reach at once, or none during the test.
func (d contractDraft) limitAge(store, key string) {
	d.set(store, key, d.pick("100ms", "24h", "2000h"))
	d.set(store, "duplicate_window", "100ms")
}

func (d contractDraft) limitStream() {
	store := d.pickStore("DM", "DM", "CHAT", "TASK", "DLV", "INBOX", "NOTES")
	switch d.IntN(4) {
	case 0:
		d.limitAge(store, "max_age")
	case 1:
		d.set(store, "max_msgs_per_subject", d.pick("1", "2", "4", "2000"))
	default:
		d.limitSize(store)
	}
}

// toggleDiscard makes DM reject messages at a limit, or drop the oldest again.
func (d contractDraft) toggleDiscard() {
	part := contractPart{"store", "DM", "discard"}
	d.toggle(part, "new")
	if d.version[part] != "" {
		d.limitSize("DM")
	}
}

func (d contractDraft) limitBucket() {
	store := d.pick("membership", "membership", "channels")
	d.unprotect(store)
	switch d.IntN(4) {
	case 0:
		d.limitAge(store, "ttl")
	case 1:
		d.limitSize(store)
	default:
		d.set(store, "history", d.pick("1", "2", "8"))
	}
}

func (d contractDraft) changeRetention() {
	store := d.pickStore("DM", "DM", "NOTES", "NOTES", "DLV", "TASK")
	d.unprotect(store)
	retentions := []string{"interest", "interest", "interest", "limits", "workqueue"}
	if store == "DLV" { // workqueue is its former-retention, which makes the contract invalid
		retentions = []string{"limits"}
	}
	d.set(store, "retention", d.pick(retentions...))
}

func (d contractDraft) renameStore() {
	store := d.pickStore("DM", "TASK", "NOTES", "membership")
	d.toggle(contractPart{"store", store, "name"}, "new_"+contractExportedName(store))
}

func (d contractDraft) toggleStream() { d.toggle(contractHasNotes, "added") }

func (d contractDraft) narrowSubjects() {
	narrower := map[string]string{"DM": "inst.local.>", "TASK": "svc.worker.>", "NOTES": "notes.a.>"}
	store := d.pickStore("DM", "TASK", "NOTES")
	d.unprotect(store)
	d.toggle(contractPart{"store", store, "subjects"}, `["{P}.`+narrower[store]+`"]`)
}

func (d contractDraft) renameDurable() {
	d.toggle(contractPart{kind: "durable", id: d.pick("dmD", "dmD", "dlvD", "svcD", "fanout", "notesD")}, "new")
}

// editNotesDurable makes most edits of one history in four, because some harms take several edits of the same durable.
func (d contractDraft) editNotesDurable() {
	switch d.IntN(4) {
	case 0:
		d.toggleStream()
	case 1:
		d.toggle(contractPart{kind: "durable", id: "notesD"}, d.pick("new", "other"))
	case 2:
		d.toggle(contractPart{kind: "row", id: "NOTES-BIND"}, "removed")
	default:
		d.toggle(contractNotesFilter, d.pick(`"{P}.notes.a.one"`, `"{P}.notes.>"`))
	}
}

func (d contractDraft) editConsumeRow() {
	pair := d.pick("DM-BIND dmD", "DM-BIND dmD", "DLV-BIND dlvD", "TASK-BIND svcD", "FANOUT-BIND fanout", "READER-BIND reader")
	row, durable, _ := strings.Cut(pair, " ")
	if d.chance(50) {
		d.toggle(contractPart{kind: "row", id: row}, "removed")
		return
	}
	verbs := d.pick("next, ack", "info, ack", "info, next")
	d.toggle(contractPart{"row", row, "consume"}, fmt.Sprintf("{durable: %s, verbs: [%s]}", durable, verbs))
}

func (d contractDraft) editOtherRow() {
	switch d.IntN(3) {
	case 0:
		d.toggle(contractPart{"row", d.pick("DM-SEND", "ANYCAST-SEND"), "profile"}, d.pick("agent", "operator"))
	case 1:
		d.toggle(contractPart{"row", d.pick("OBSERVE-CHAT", "OBSERVE-CHANNELS-GET"), "profile"}, d.pick("observer", "admin"))
	default:
		row := d.pick("DM-SEND", "CHAT-LIVE", "CHAT-HISTORY", "OBSERVE-CHAT", "ADMIN-DM-LIVE", "READER-HANDOFF", "DELIVERY-SERVE-ONE")
		d.toggle(contractPart{kind: "row", id: row}, "removed")
	}
}

func (d contractDraft) addRow() {
	d.toggle(contractPart{kind: "addition", id: d.pick("SPY", "SECOND-DM-BIND")}, "added")
}

// conflict gives a stream settings that a server refuses.
func (d contractDraft) conflict() {
	store := d.pickStore("DM", "TASK", "NOTES")
	d.unprotect(store)
	switch d.IntN(3) {
	case 0:
		d.set(store, "max_age", "24h")
		d.set(store, "duplicate_window", "48h")
	case 1:
		d.set(store, "discard_new_per_subject", true)
	default:
		d.set(store, "max_age", "50ms")
		d.set(store, "duplicate_window", "50ms")
	}
}

func (d contractDraft) comment() {
	d.toggle(contractPart{kind: "comment", id: d.pick(contractResources, contractAddedRows, "contract.yaml")}, "reviewed")
}

func (d contractDraft) undoOnePart() {
	if len(d.version) > 0 {
		delete(d.version, changePick(d.changeDice, d.version.parts()...))
	}
}
