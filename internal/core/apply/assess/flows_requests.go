package assess

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// services names who can ask the services that only one side exports. Users outside the version may serve those.
func (x *comparison) services(has, lacks *side, verb string) {
	way := func(s deputy.Share) deputy.Share { return deputy.Share{Service: s.Service, From: s.From, To: s.To} }
	others := slice.Group(lacks.shares, way)
	for _, share := range slice.Filter(has.shares, func(s deputy.Share) bool { return s.Service }) {
		covered := slice.Map(others[way(share)], func(s deputy.Share) subject.Pattern { return s.Subject })
		for _, e := range x.after.senders.at(travel.Place{Account: share.To}, share.Subject) {
			if resources.Uncovered(subject.Common(has.shared(e, subject.Pub), share.Subject), covered) != "" {
				x.say(travel.Place{}, has == x.after, fmt.Sprintf("%s of account %s %s be requested by ", share.Subject, share.From, verb), e.profile)
			}
		}
	}
}

// answeredTwice is about a service whose requests a stream stores from now on. An asker takes the first answer, and that can be the
// stream's acknowledgement.
func (x *comparison) answeredTwice(e end) {
	if !e.answers {
		return
	}
	origins := slice.Filter(x.after.Origins(e.Place, e.subject), func(v travel.View) bool {
		return !slices.Contains(v.Path(), travel.Republish) && x.after.acknowledging(v.Place, patterns(v.May.Sub.Allow)...) != nil
	})
	for _, asker := range x.after.sending(origins) {
		known := x.before.acknowledging(asker.Place, x.before.shared(asker, subject.Pub)...)
		for _, stream := range x.after.acknowledging(asker.Place, asker.subject) {
			if !slices.Contains(known, stream) || x.before.shared(e, subject.Sub) == nil {
				x.say(stream, false, "stores requests to "+string(asker.subject)+", so its acknowledgement can take the place of the answer for ", asker.profile)
			}
		}
	}
}

// acknowledging returns the streams that answer what is published on some subjects of an account.
func (s *side) acknowledging(from travel.Place, subjects ...subject.Pattern) (streams []travel.Place) {
	for _, v := range s.Onward(from, subjects) {
		replies, _ := v.RepliesIn(from.Account)
		if stream := s.Streams[v.Place]; stream != nil && !stream.Config.NoAck && replies == from.Account {
			streams = append(streams, v.Place)
		}
	}
	return streams
}
