package api

import (
	"context"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// RoomRoutes begins the routes by which the services learn of the space's room.
const RoomRoutes = "/v1/services/room/"

// Routes of the services; see [duty.Rooms].
const (
	RoomBound     Route[Done, int64]           = RoomRoutes + "bound"
	RoomAllowance Route[ep.Want, ep.Allowance] = RoomRoutes + "allowance"
	RoomDropped   Route[Done, []ep.Dropped]    = RoomRoutes + "dropped"
)

// OwnAllowance is for a member that the services do not answer.
const OwnAllowance Route[ep.Want, ep.Allowance] = "/v1/room/allowance"

// Routes of the operator.
const (
	ShowRoom Route[Done, Room]        = "/v1/room/show"
	Purge    Route[Operation, Purged] = "/v1/principal/purge" // only for a retired principal
)

// Room says who uses the streams of messages.
type Room struct {
	Bound   int64        `json:"bound"` // the bytes of each stream; 0 if there is none
	Shares  bool         `json:"shares"`
	Streams []StreamUse  `json:"streams"`
	Senders []Sender     `json:"senders"`
	Dropped []ep.Dropped `json:"dropped"`
}

// StreamUse is the size of a stream.
type StreamUse struct {
	Stream string `json:"stream"`
	Bytes  int64  `json:"bytes"`
}

// Sender has the bytes of a principal's stored posts, unread direct messages and waiting tasks.
type Sender struct {
	Principal string `json:"principal"`
	Posts     int64  `json:"posts"`
	Direct    int64  `json:"direct"`
	Tasks     int64  `json:"tasks"`
}

// Purged counts what a retired principal had left.
type Purged struct {
	Direct      uint64 `json:"direct"`
	Tasks       uint64 `json:"tasks"`
	TasksLeft   uint64 `json:"tasksLeft"`  // holders have them, or they are far back in their queue
	Unreadable  uint64 `json:"unreadable"` // tasks whose role is no valid name; nobody can read or remove them
	Submissions int    `json:"submissions"`
	Begun       int    `json:"begun"` // further submissions, which may finish
}

// Bound implements [duty.Rooms].
func (m Manager) Bound(ctx context.Context) (int64, error) {
	return RoomBound.Call(ctx, m.Client, Done{})
}

// Allow implements [duty.Rooms].
func (m Manager) Allow(ctx context.Context, want ep.Want) (ep.Allowance, error) {
	return RoomAllowance.Call(ctx, m.Client, want)
}

// Dropped implements [duty.Rooms].
func (m Manager) Dropped(ctx context.Context) ([]ep.Dropped, error) {
	return RoomDropped.Call(ctx, m.Client, Done{})
}
