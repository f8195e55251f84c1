//go:build integration

package change

import (
	"fmt"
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
		"an archive follows a rename": {judgeDoubled, []string{plain + "A sources=[S]; a S!",
			"S old; T t.1 t.2 sources=[S]; A sources=[T]; a T!"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			court := newJudgeCourt(t)
			for i, target := range changeTargetNames {
				court.hear(name, target, &judgeFixed{policies: tt.policies, traffic: uint64(judgeFixedTraffic + 10*i)})
			}
			if got, want := court.counts[judgeChanges], len(changeTargetNames)*(len(tt.policies)-1); got != want {
				t.Errorf("got %d changes, want %d", got, want)
			}
			if tt.harm != nil && court.counts["harms: "+tt.harm.name] == 0 {
				t.Errorf("no message is %s", tt.harm.name)
			}
		})
	}
}

const judgeFixedTraffic = 1

// judgeEager ends a policy that is applied before the copies have acknowledged the traffic.
const judgeEager = " at once"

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
	eager := strings.HasSuffix(f.policies[0], judgeEager)
	f.policies[0] = strings.TrimSuffix(f.policies[0], judgeEager)
	return judgeStep{eager: eager, kind: fmt.Sprintf("%q", f.policies[0]), traffic: f.traffic, next: f.first()}, true
}
