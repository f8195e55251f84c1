//go:build integration

package change

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file finds what an applied version has done to messages and credentials, and compares the plan with it.

// contractView is a space at one moment.
type contractView struct {
	contractState
	version contractVersion
	logins  map[string]contractLogin
	readers map[string][]string // the users who may read, by the durable's name in the export
}

func (w *contractWorld) observe(state contractState) contractView {
	view := contractView{state, w.applied, w.logins, map[string][]string{}}
	for _, d := range contractDurables {
		view.readers[d.name] = slice.Filter(d.readers, func(user string) bool { return w.mayRead(user, d) })
	}
	return view
}

// contractHarm is what has happened to some messages of one store or consumer.
type contractHarm struct {
	kind     string
	names    []string // of the items that can announce it
	messages []contractMessage
}

// contractWords has the words with which a plan announces each kind of harm.
var contractWords = map[string]*regexp.Regexp{
	"deleted":  regexp.MustCompile(`deletes|deleted with`),
	"stranded": regexp.MustCompile(`lose their reader|loses its reader`),
	"repeated": regexp.MustCompile(`processed messages? again`),
}

func contractWithout(all, others []contractMessage) []contractMessage {
	return slice.Filter(all, func(m contractMessage) bool { return !slices.Contains(others, m) })
}

// contractStoreHarms returns the messages that are gone, and the entries of the buckets that the contract no longer names.
func contractStoreHarms(before, after contractView) (harms []contractHarm) {
	for _, stream := range sorted.Keys(before.messages) {
		gone := contractWithout(before.messages[stream], after.messages[stream])
		harms = append(harms, contractHarm{"deleted", []string{strings.TrimPrefix(stream, "KV_")}, gone})
	}
	for _, bucket := range slice.Filter(sorted.Keys(contractTopics), contractIsBucket) {
		stream := before.version.stream(bucket)
		if stream != after.version.stream(bucket) {
			harms = append(harms, contractHarm{"stranded", []string{strings.TrimPrefix(stream, "KV_")}, after.messages[stream]})
		}
	}
	return harms
}

// stranded returns the messages that waited for a reader, and that it cannot pull or acknowledge with a new credential.
func (w *contractWorld) stranded(d contractDurable, before, after contractView) contractHarm {
	consumer := before.version.consumer(d)
	heir := after.consumers[after.version.consumer(d)]
	readers := before.readers[d.name]
	lockedOut := slices.ContainsFunc(readers, func(user string) bool { return !slices.Contains(after.readers[d.name], user) })
	messages := slice.Filter(w.backlog(before.contractState, consumer), func(m contractMessage) bool {
		inherited := heir != nil && heir.Stream == m.stream && (w.awaits(heir, m) || w.processed[m])
		return len(readers) > 0 && after.holds(m) && (lockedOut || !inherited)
	})
	return contractHarm{"stranded", []string{consumer, before.version.stream(d.store)}, messages}
}

// repeated returns the processed messages that have returned to a backlog.
func (w *contractWorld) repeated(d contractDurable, before contractView, after contractState) contractHarm {
	old := before.version.consumer(d)
	now := w.applied.consumer(d)
	returned := contractWithout(w.backlog(after, now), w.backlog(before.contractState, old))
	harm := contractHarm{"repeated", []string{old, now}, slice.Filter(returned, func(m contractMessage) bool { return w.processed[m] })}
	for ack := range w.acked { // the durable may have processed them under any earlier name
		if strings.HasSuffix(ack.consumer, d.name) && slices.Contains(harm.messages, ack.contractMessage) {
			harm.names = append(harm.names, ack.stream+"/"+ack.consumer)
		}
	}
	return harm
}

// reprovision provisions the agents again if a durable of theirs has a new name, because only that shows what they get twice.
func (w *contractWorld) reprovision(before, after contractView) contractState {
	isMissing := func(d contractDurable) bool {
		name := after.version.consumer(d)
		return contractUsers[d.readers[0]].Profile == "agent" && name != before.version.consumer(d) && after.consumers[name] == nil
	}
	if !slices.ContainsFunc(contractDurables, isMissing) {
		return after.contractState
	}
	w.counts["agents provisioned again: exit "+strconv.Itoa(w.provisionAgents())]++
	return w.state()
}

func (w *contractWorld) harms(before, after contractView, provisioned contractState) []contractHarm {
	harms := contractStoreHarms(before, after)
	for _, d := range contractDurables {
		harms = append(harms, w.stranded(d, before, after), w.repeated(d, before, provisioned))
	}
	return slice.Filter(harms, func(h contractHarm) bool { return len(h.messages) > 0 })
}

func (h contractHarm) announcedBy(i contractItem) bool {
	return slices.Contains(h.names, i.Name) && contractWords[h.kind].MatchString(cmp.Or(i.Measured, i.Text))
}

// judge compares the plan of the run without consent with what the version has done.
func (w *contractWorld) judge(plan contractResult, before, after contractView) {
	w.checkSettings(after)
	w.checkProfiles(plan, before, after)
	provisioned := w.reprovision(before, after)
	harms := w.harms(before, after, provisioned)
	for _, h := range harms {
		w.counts["messages "+h.kind] += len(h.messages)
		if !slices.ContainsFunc(plan.harms(), h.announcedBy) {
			w.fail("messages are "+h.kind+" without consent", "%s: %v", h.names[0], h.messages)
		}
	}
	w.checkFigures(plan, before.contractState, provisioned, harms)
	w.countChange(plan, len(harms) > 0)
}

func (w *contractWorld) countChange(plan contractResult, harmful bool) {
	if harmful {
		w.counts[contractHarmful]++
		return
	}
	w.counts[contractHarmless]++
	if plan.code != 0 {
		w.counts[contractNeedless]++
		w.Logf("seed %d: harmless, but refused:%s\n%v", w.seed, w.applied.changedFrom(w.earlier[len(w.earlier)-1]), plan.harms())
	}
}

var contractInvariant = regexp.MustCompile(`violates invariant (C\d+)`)

func (r contractResult) namesInvariantOf(refusal string) bool {
	code := contractInvariant.FindStringSubmatch(refusal)
	return code != nil && slices.ContainsFunc(r.Items, func(i contractItem) bool { return strings.Contains(i.Name+i.Text, code[1]) })
}

// checkProfiles checks that the plan names each profile whose permissions differ, and the invariant for which mint now refuses one.
func (w *contractWorld) checkProfiles(plan contractResult, before, after contractView) {
	for _, user := range sorted.Keys(contractUsers) {
		login := after.logins[user]
		profile := contractUsers[user].Profile
		if login.permissions == before.logins[user].permissions {
			continue
		}
		w.counts["credentials with other permissions"]++
		if !slices.ContainsFunc(plan.Items, func(i contractItem) bool { return i.Kind == "profile" && i.Name == profile }) {
			w.fail("a profile with other permissions is not named", "%s", profile)
		}
		if login.refusal == "" {
			continue
		}
		w.counts["credentials that mint refuses"]++
		if !plan.namesInvariantOf(login.refusal) {
			w.fail("mint refuses a profile for a reason that the plan does not name", "%s", login.refusal)
		}
	}
}

// checkSettings checks that the server has the stores of a version, with its size limits and retentions.
func (w *contractWorld) checkSettings(view contractView) {
	for store := range contractTopics {
		stream := view.version.stream(store)
		if stream == "" {
			continue
		}
		var config map[string]json.RawMessage
		natstest.OK(w, json.Unmarshal([]byte(rig.AsJSON(w, view.streams[stream].Config)), &config))
		if config == nil {
			w.stop("a store is missing after exit 0", "%s", stream)
		}
		for _, key := range []string{"max_msgs", "max_bytes", "max_msgs_per_subject", "retention"} {
			got := strings.Trim(string(config[key]), `"`)
			want, edited := view.version[contractPart{"store", store, key}]
			if edited && got != want {
				w.fail("a setting is not applied after exit 0", "%s %s: got %s, want %s", stream, key, got, want)
			}
		}
	}
}
