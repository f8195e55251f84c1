package ep

// Want asks for an [Allowance].
type Want struct {
	Subject  string `json:"subject"` // of a post, a direct message, a task or a submission of the caller
	Messages int    `json:"messages"`
	Bytes    int64  `json:"bytes"` // of each
}

// Allowance says how many of the wanted messages fit the caller's share of the space. Asking is voluntary, but a space drops or rejects what
// goes far beyond a share.
type Allowance struct {
	Messages int    `json:"messages"`
	PauseMs  int64  `json:"pauseMs,omitzero"` // how long to wait first, so that others get their turn
	Refusal  string `json:"refusal,omitzero"` // why Messages is 0
}

// Dropped counts the messages that a space has removed, because their sender had more than its share.
type Dropped struct {
	Sender   string `json:"sender"`
	To       string `json:"to"` // #channel, @owner.actor or %role; #>, @> and %> stand for several
	Messages uint64 `json:"messages"`
	Until    int64  `json:"until"` // when the newest was stored, in epoch milliseconds
}
