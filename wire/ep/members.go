package ep

import (
	"slices"

	"github.com/cotalctl/cotalctl/wire"
)

// ChannelArgs is the arguments of the commands join and leave.
type ChannelArgs struct {
	Channel string  `json:"channel"`         // a channel or a pattern of channels
	Cursor  *uint64 `json:"cursor,omitzero"` // the last CHAT sequence that a joining caller saw before it subscribed
}

// Membership is the range of CHAT sequences for which a lifecycle gets durable copies of a channel's messages (§7). It is the answer to join.
type Membership struct {
	Channel     string  `json:"channel"`
	JoinCursor  uint64  `json:"joinCursor"`
	LeaveCursor *uint64 `json:"leaveCursor,omitzero"`
}

// Waiting is the answer to a read of [OfWaiting]: what the space keeps for a lifecycle.
type Waiting struct {
	Direct uint64 `json:"direct"` // direct messages that are not acknowledged
	Posts  uint64 `json:"posts"`  // likewise, copies of channel messages
	Tasks  uint64 `json:"tasks"`  // likewise, tasks of its role
	Missed uint64 `json:"missed"` // channel messages of which it has got, or will get, a notice instead of a copy
}

// Peer is an item of a read of [OfPeers].
type Peer struct {
	ID   string `json:"id"`
	Role string `json:"role,omitzero"`
}

// Memberships lists a lifecycle's memberships, oldest first. It is stored in the members bucket, and is the answer to leave and list.
type Memberships struct {
	Memberships []Membership `json:"memberships"`
}

// Include reports whether a message of a channel lies in one of the intervals.
func (all Memberships) Include(channel string, seq uint64) bool {
	return slices.ContainsFunc(all.Memberships, func(m Membership) bool {
		return seq > m.JoinCursor && (m.LeaveCursor == nil || seq <= *m.LeaveCursor) && Covers(m.Channel, channel)
	})
}

// Open returns the memberships that have not been left.
func (all Memberships) Open() Memberships {
	return Memberships{slices.DeleteFunc(slices.Clone(all.Memberships), func(m Membership) bool { return m.LeaveCursor != nil })}
}

// ChannelState is the answer to a read of [OfChannels] with a name: the effective configuration, and the last sequence of the stream CHAT.
type ChannelState struct {
	Replay        bool               `json:"replay"`
	ReplayWindow  string             `json:"replayWindow,omitzero"`
	DeliveryClass wire.DeliveryClass `json:"deliveryClass"`
	Frontier      uint64             `json:"frontier"`
}

// The headers of a member's durable copy of a message. The copy has no payload if headers and payload would exceed the broker's max_payload.
const (
	CopySubject = "Cotal-Subject"  // the original subject, which names the sender and the channel
	CopySeq     = "Cotal-Sequence" // the message's sequence in CHAT
	CopyMention = "Cotal-Mention"  // set if the copy is for a mention, and not for a membership
)

// CheckChannel returns an error unless its argument is a channel or a channel pattern.
func CheckChannel(channel string) error {
	const maxBytes = 512
	if len(channel) > maxBytes || wire.ValidateChannelPattern(channel) != nil {
		return Refuse(BadRequest, "%.200q is not a channel: use names of letters, digits, _ and -, joined by dots, in at most %d bytes", channel, maxBytes)
	}
	return nil
}
