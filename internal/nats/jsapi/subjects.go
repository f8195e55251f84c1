package jsapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"strings"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// ErrManySubjects means that a list of subjects was not asked for, because it might be too large.
var ErrManySubjects = errors.New("the list of subjects might be too large for a leaf node connection")

// Lister asks for the subjects of one stream. A server sends up to 100,000 in one answer, and knows no smaller page. But a leaf node closes
// its connection, for all its clients, if a message above max_payload arrives over it.
type Lister struct {
	Conn *nats.Conn
	Info func(ctx context.Context, body, answer any) error // sends STREAM.INFO for the stream
	// Short says that the caller alone makes the subjects, and none is above 256 bytes. That saves most requests.
	Short bool
}

// NewLister returns the Lister of a stream. request sends one request and decodes its answer.
func NewLister(nc *nats.Conn, stream string, request func(context.Context, *nats.Conn, *nats.Msg, any) error) Lister {
	return Lister{Conn: nc, Info: func(ctx context.Context, body, answer any) error {
		m := &nats.Msg{Subject: "$JS.API.STREAM.INFO." + stream}
		if body != nil {
			m.Data, _ = json.Marshal(body) // a text and a number
		}
		return request(ctx, nc, m, answer)
	}}
}

// usualPayload is a server's default for max_payload, which one on the way may have.
const usualPayload = 1 << 20

// subjectsPage is an answer to STREAM.INFO.
type subjectsPage struct {
	nats.StreamInfo
	Total int
}

// page asks for the subjects from an offset on. Past the end, only their number is sent.
func (l Lister) page(ctx context.Context, filter string, offset int) (page subjectsPage, err error) {
	err = l.Info(ctx, map[string]any{"subjects_filter": filter, "offset": offset}, &page)
	return page, err
}

func (l Lister) limit() uint64 { return uint64(min(l.Conn.MaxPayload(), usualPayload)) }

// near reports whether the stream is on the server or in the cluster of the connection.
func (l Lister) near(info nats.StreamInfo) bool {
	c := info.Cluster
	return c != nil && c.Name == l.Conn.ConnectedClusterName() && (c.Name != "" || c.Leader == l.Conn.ConnectedServerName())
}

// CanGet reports whether the answer to STREAM.MSG.GET, which has the message in base64, is sure to pass on the way.
func (l Lister) CanGet(ctx context.Context) bool {
	var info nats.StreamInfo
	if l.Info(ctx, nil, &info) != nil {
		return false
	}
	return l.near(info) || info.State.Bytes < l.limit()/2
}

// Subjects returns the state of the stream, with the number of messages of each subject that matches a filter. If the answer comes from
// another cluster, it is [Lister.FewSubjects].
func (l Lister) Subjects(ctx context.Context, filter string) (info nats.StreamInfo, err error) {
	if err := l.Info(ctx, nil, &info); err != nil {
		return info, err
	}
	if !l.near(info) {
		return l.FewSubjects(ctx, filter)
	}
	return l.all(ctx, filter)
}

// FewSubjects returns the state without subjects, and [ErrManySubjects], if they might not fit. It does so even for a near stream, since a
// server copies each answer into an advisory, to which somebody behind a leaf node may subscribe.
//
// It asks for a longer and longer tail of the list, and goes on only while twice the size that this suggests would fit. From another
// cluster, each tail has only as many more as fit if all are of the longest kind.
func (l Lister) FewSubjects(ctx context.Context, filter string) (nats.StreamInfo, error) {
	const mostEscaped = 6 // bytes of JSON for one of a subject
	longest := 4096       // by the default of max_control_line
	if l.Short {
		longest = 256
	}
	head, err := l.page(ctx, filter, math.MaxInt32)
	if err != nil {
		return head.StreamInfo, err
	}
	room := l.limit() / 2
	safe := max(1, int(room)/longest)
	for n := safe; mostEscaped*head.State.Bytes > room && n < head.Total; {
		tail, err := l.page(ctx, filter, head.Total-n)
		text, _ := json.Marshal(tail.State.Subjects) // texts and numbers
		if err != nil || uint64(len(text))*uint64(head.Total)/uint64(n) > room {
			return head.StreamInfo, cmp.Or(err, ErrManySubjects)
		}
		more := n
		if !l.near(head.StreamInfo) {
			more = safe
		}
		n += more
	}
	return l.all(ctx, filter)
}

// Lacks reports whether the stream is known to have no subject that matches a filter.
func (l Lister) Lacks(ctx context.Context, filter string) bool {
	head, err := l.page(ctx, filter, math.MaxInt32)
	return err == nil && head.Total == 0
}

// AllAmong reports whether some narrower filters are known to match all the subjects that a wide one matches. It asks for no list, so
// it can add up only those that do not overlap.
func (l Lister) AllAmong(ctx context.Context, wide subject.Pattern, narrower []subject.Pattern) bool {
	for range 3 {
		if among, isSure := l.countAmong(ctx, wide, narrower); isSure {
			return among
		}
	}
	return false
}

// countAmong counts the whole last, so that new subjects cannot hide one outside the parts. One that is removed meanwhile can.
func (l Lister) countAmong(ctx context.Context, wide subject.Pattern, narrower []subject.Pattern) (among, isSure bool) {
	var added subject.Table[subject.Pattern]
	var sum, most int
	var inStream uint64 // the most subjects that the stream has had at a count
	for _, filter := range narrower {
		part, err := l.page(ctx, string(filter), math.MaxInt32)
		if err != nil {
			return false, true
		}
		inStream = max(inStream, part.State.NumSubjects)
		most = max(most, part.Total)
		if added.Overlapping(filter) == nil {
			added.Add(filter, filter)
			sum += part.Total
		}
	}
	whole, err := l.page(ctx, string(wide), math.MaxInt32)
	return err == nil && max(sum, most) == whole.Total, whole.State.NumSubjects >= inStream
}

// InParts is [Lister.FewSubjects] for each of some filters, for a caller whose whole list is too large. It leaves out a part that is too.
func (l Lister) InParts(ctx context.Context, filters []string) (map[string]uint64, error) {
	const atOnce = 32
	parts := make([]nats.StreamInfo, len(filters))
	var group errgroup.Group
	group.SetLimit(atOnce)
	for i, filter := range filters {
		ask := l.all
		if strings.ContainsAny(filter, "*>") {
			ask = l.FewSubjects
		}
		group.Go(func() (err error) {
			if parts[i], err = ask(ctx, filter); errors.Is(err, ErrManySubjects) {
				return nil
			}
			return err
		})
	}
	err := group.Wait()
	all := map[string]uint64{}
	for _, part := range parts {
		maps.Copy(all, part.State.Subjects)
	}
	return all, err
}

func (l Lister) all(ctx context.Context, filter string) (nats.StreamInfo, error) {
	all := map[string]uint64{}
	for offset := 0; ; {
		page, err := l.page(ctx, filter, offset)
		maps.Copy(all, page.State.Subjects)
		offset += len(page.State.Subjects)
		if err != nil || len(page.State.Subjects) == 0 || offset >= page.Total {
			page.State.Subjects = all
			return page.StreamInfo, err
		}
	}
}
