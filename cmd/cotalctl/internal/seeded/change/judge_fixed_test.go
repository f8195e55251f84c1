//go:build integration

package change

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestJudgeFixed plays the situations that a drawn run meets too seldom, each with other traffic on every target.
func TestJudgeFixed(t *testing.T) {
	t.Parallel()
	const (
		plain     = "S t.1 t.2; "
		interest  = "S t.1 t.2 retention=interest; "
		queue     = "S t.1 t.2 retention=workqueue; "
		republish = `republish={src:~t.*,~dest:~"r.{{wildcard(1)}}"}`
		elsewhere = `republish={src:~t.*,~dest:~"q.{{wildcard(1)}}"}`
		relayed   = "S t.1; R t.2 sources=[S] " + republish + "; "
		sourced   = "S t.1; J t.2 t.3 t.4 sources=[S] retention=workqueue; "
		unsourced = "S t.1; J t.2 t.3 t.4 retention=workqueue; "
		halfRead  = "S t.1; R old subject_transform={src:~old,~dest:~t.1}; J t.2 t.3 t.4 sources=[%s] retention=workqueue; a J! t.1"
		rollups   = "S t.1 allow_rollup_hdrs=true; U t.2; T sources=[%s] allow_rollup_hdrs=true; a T!"
		feeds     = "S t.1 t.2 retention=interest " + republish + "; F r.1 r.2; f F!; "
	)
	for name, tt := range map[string]struct {
		harm     *judgeKind // that some traffic must bring about; may be nil
		policies []string
	}{
		"two workers merge":                  {judgeRepeated, []string{plain + "a S! t.1; b S! t.2", plain + "a S! t.1 t.2"}},
		"a merge with interest is reverted":  {nil, []string{interest + "a S! t.1; b S! t.2", interest + "a S! t.1 t.2", interest + "a S! t.1; b S! t.2"}},
		"a split is reverted by a client":    {nil, []string{plain + "a S", plain + "a S t.1; b S t.2", plain + "a S"}},
		"a narrower filter with interest":    {judgeDeleted, []string{interest + "a S!", interest + "a S! t.1; b S t.2"}},
		"interest beside shared subjects":    {judgeDeleted, []string{plain + "a S! t.1; b S t.1", interest + "a S! t.1; b S t.1"}},
		"a job moves to another worker":      {judgeHandedOver, []string{queue + "a S! t.1; b S! t.2", queue + "a S! t.1 t.2"}},
		"an archive of a work queue":         {judgeDeleted, []string{queue + "a S t.1", queue + "A sources=[S]; a S t.1"}},
		"a copied queue loses a subject":     {judgeStarved, []string{queue + "M mirror=S; a S!", queue + "M mirror=S; a S! t.1"}},
		"workers merge on a copied queue":    {nil, []string{queue + "M mirror=S; a S! t.1; b S! t.2", queue + "M mirror=S; a S! t.1 t.2" + judgeEager}},
		"a worker splits on a copied queue":  {nil, []string{queue + "M mirror=S; a S!", queue + "M mirror=S; a S! t.1; b S! t.2" + judgeEager}},
		"a source leads back":                {judgeDoubled, []string{plain + "T t.3 sources=[S]; a S", plain + "T t.3; a S", "S t.1 t.2 sources=[T]; T t.3; a S"}},
		"a mirror takes over":                {judgeRepeated, []string{plain + "M mirror=S; a S!", "M t.1 t.2; a M!"}},
		"a republished subject loses a want": {judgeStarved, []string{feeds + "a S!", feeds + "a S! t.1"}},
		"only headers are republished":       {judgeStarved, []string{feeds + "a S!", strings.Replace(feeds, "{src", "{headers_only:~true,~src", 1) + "a S!"}},
		"a new source is republished":        {judgeReplayed, []string{plain + "H t.3 " + republish + "; a S", plain + "H t.3 sources=[S] " + republish + "; a S"}},
		"a source follows another dest": {judgeDoubled, []string{"S t.1 t.2 " + republish + "; F r.1 r.2; a S",
			"S t.1 t.2 " + elsewhere + "; F q.1 q.2; a S", plain + "F q.1 q.2 sources=[S]; a S"}},
		"a source follows a wider src": {judgeDoubled, []string{`S t.1 t.2 republish={src:~t.1,~dest:~"r.1"}; F r.1 r.2; a S`,
			"S t.1 t.2 " + republish + "; F r.1 r.2; a S", plain + "F r.1 r.2 sources=[S]; a S"}},
		"a source returns to a queue": {judgeLeftOut, []string{sourced + "a J!", unsourced + "a J!", sourced + "a J!"}},
		"a source returns behind a waiting job": {judgeRepeated, []string{fmt.Sprintf(halfRead, "R,~S"), fmt.Sprintf(halfRead, "R"),
			fmt.Sprintf(halfRead, "R,~S")}},
		"a move to a mirror is reverted": {judgeRepeated, []string{plain + "M mirror=S; a S!", plain + "M mirror=S; a M!" + judgeBrief,
			plain + "M mirror=S; a S!" + judgeQuiet}},
		"republishing replaces no source": {judgeStarved, []string{relayed + "F r.1 r.2 sources=[S]; f F!", relayed + "F r.1 r.2; f F!"}},
		"an heir had the subject of other messages": {judgeRepeated, []string{"S t.1 t.2 " + republish + "; F r.1 r.2; a F!; b F! r.1",
			"S old; F r.1 r.2 t.1 t.2; a F!; b F! t.2", "S t.1 t.2; F r.1 r.2; a F! r.1; b S! t.2"}},
		"a subject moves to a smaller limit": {judgeStopped, []string{plain + "T t.3 max_msg_size=200; a S", "S t.1; T t.2 t.3 max_msg_size=200; a S"}},
		"a source returns to last values": {judgeDeleted, []string{plain + "L t.3 sources=[S] max_msgs_per_subject=1; a S",
			plain + "L t.3 max_msgs_per_subject=1; a S", plain + "L t.3 sources=[S] max_msgs_per_subject=1; a S"}},
		"a source brings a rollup": {judgeDeleted, []string{fmt.Sprintf(rollups, "U"), fmt.Sprintf(rollups, "S,~U")}},
		"a worker has two heirs":   {judgeRepeated, []string{plain + "a S!", plain + "b S! t.1; c S! t.2"}},
		"an archive follows a rename": {judgeDoubled, []string{plain + "A sources=[S]; a S!",
			"S old; T t.1 t.2 sources=[S]; A sources=[T]; a T!"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			court := newJudgeCourt(t)
			for i, target := range changeTargetNames {
				court.hear(name, target, &judgeFixed{policies: tt.policies, traffic: uint64(judgeFixedTraffic + 10*i)})
			}
			judged := judgeCount(tt.policies[1:], func(policy string) bool { return !strings.HasSuffix(policy, judgeBrief) })
			if got, want := court.counts[judgeChanges], len(changeTargetNames)*judged; got != want {
				t.Errorf("got %d changes, want %d", got, want)
			}
			if tt.harm != nil && court.counts["harms: "+tt.harm.name] == 0 {
				t.Errorf("no message is %s", tt.harm.name)
			}
		})
	}
}

const judgeFixedTraffic = 1

// These end a policy, and set the fields eager, brief and quiet of its step.
const (
	judgeEager = ", at once"
	judgeBrief = ", briefly"
	judgeQuiet = ", without news"
)

// judgeFixed is a history of policies in short. Semicolons part a stream with its subjects and settings, in which ~ is a blank, from a
// service with its stream and filters. After the stream, ! lets apply create the consumer.
type judgeFixed struct {
	policies []string
	traffic  uint64
}

func (f *judgeFixed) first() (p flowPolicy) {
	for part := range strings.SplitSeq(f.policies[0], "; ") {
		words := strings.Fields(part)
		if name := words[0]; name == strings.ToLower(name) {
			stream, provided := strings.CutSuffix(words[1], "!")
			p.Services = append(p.Services, flowService{ID: int(name[0]), Name: name, Publish: "news.x", Subscribe: "news.x", Users: []string{"main"},
				Lines: []changeLine{{Op: "consume", Store: stream, Filters: words[2:], NoCreate: provided}}})
			continue
		}
		s := changeStore{Name: words[0], Settings: map[string]string{"retention": "limits"}}
		for _, word := range words[1:] {
			if key, value, isSetting := strings.Cut(word, "="); isSetting {
				s.Settings[key] = strings.ReplaceAll(value, "~", " ")
			} else {
				s.Subjects = append(s.Subjects, word)
			}
		}
		p.Streams = append(p.Streams, s)
	}
	f.policies = f.policies[1:]
	return p
}

func (f *judgeFixed) step(flowPolicy, changeResult) (judgeStep, bool) {
	if len(f.policies) == 0 {
		return judgeStep{}, false
	}
	f.traffic += 2
	step := judgeStep{kind: fmt.Sprintf("%q", f.policies[0]), traffic: f.traffic}
	f.policies = slices.Clone(f.policies) // all targets share them
	f.policies[0], step.eager = strings.CutSuffix(f.policies[0], judgeEager)
	f.policies[0], step.brief = strings.CutSuffix(f.policies[0], judgeBrief)
	f.policies[0], step.quiet = strings.CutSuffix(f.policies[0], judgeQuiet)
	step.next = f.first()
	return step, true
}
