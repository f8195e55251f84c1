package ep

import "encoding/json"

// The steps of the command "settle" (see [Settle]). Each comment lists the fields that the step uses besides endpoint and incarnation.
const (
	StepClaim      = "claim"      // starts a run of accepted work; uses Caller, ID and Run
	StepKeep       = "keep"       // continues a run and learns of a cancel; uses Caller, ID and Run
	StepLaunch     = "launch"     // starts an effect that must not start twice; uses Caller, ID and Run
	StepYield      = "yield"      // leaves the work to another run; uses Caller, ID and Run
	StepFinish     = "finish"     // uses Caller and ID; an action adds State, and Data or Error
	StepCancel     = "cancel"     // uses Cancel, and the Caller and ID of the call
	StepCheckpoint = "checkpoint" // creates or rereads a checkpoint; uses Caller, ID, Name, ForMs and Holder
	StepExtend     = "extend"     // uses Timer
	StepFire       = "fire"       // uses Timer
	StepResume     = "resume"     // uses Resume, and the Caller and ID of the call
	StepLease      = "lease"      // uses Caller, ID, ForMs, and Lease with worker, attempt and delivery
	StepRenew      = "renew"      // uses Caller, ID, ForMs, and Lease with worker, attempt and fencingToken
	StepCommit     = "commit"     // uses Caller, ID, Lease as in StepRenew, and Data or Error
	StepName       = "name"       // uses Caller, ID and Name
	StepUnname     = "unname"     // uses Caller, ID and Name
	StepReceipt    = "receipt"    // uses Caller and ID; Data is the signed form of [Settled.Unsigned]
	StepMigrate    = "migrate"    // uses ID, and Data as the inventory
	StepChanges    = "changes"    // waits for a cancel or for the end of a checkpoint; uses Cursor and ForMs
)

// Superseded is the kind of [Detail] that tells an instance that it has been taken over. The instance must then stop serving.
const Superseded = "ai.cotal.ep.superseded"

// CachedOutcome is the kind of [Detail] that carries the terminal fact when a command arrives after the work has ended.
const CachedOutcome = "ai.cotal.ep.cached-outcome"

// FactRoom is how many bytes of the broker's max_payload a terminal fact reserves for fields other than its data or error.
const FactRoom = 4096

// Settle holds the arguments of the command "settle", by which an instance reports a step to the commit service. Every step is idempotent.
type Settle struct {
	Step     string `json:"step"`
	Endpoint string `json:"endpoint"`
	Incarnation
	Caller Caller `json:"caller,omitzero"` // Caller and ID identify the accepted submission
	ID     string `json:"id,omitzero"`

	Run    string          `json:"run,omitzero"` // a random id for each run of a handler
	State  State           `json:"state,omitzero"`
	Data   json.RawMessage `json:"data,omitzero"`
	Error  *Error          `json:"error,omitzero"`
	Name   string          `json:"name,omitzero"`
	ForMs  uint64          `json:"forMs,omitzero"`
	Holder Caller          `json:"holder,omitzero"`
	Timer  Timer           `json:"timer,omitzero"`
	Cancel CancelArgs      `json:"cancel,omitzero"`
	Resume ResumeArgs      `json:"resume,omitzero"`
	Pool   string          `json:"pool,omitzero"` // the pool that the worker named; the work must be routed there
	Lease  Lease           `json:"lease,omitzero"`
	Cursor uint64          `json:"cursor,omitzero"`
}

// Settled is the answer to settle: the stored state, which another instance may have written.
type Settled struct {
	Result     *Result           `json:"result,omitzero"` // the goal has ended
	Effect     *Effect           `json:"effect,omitzero"` // the effect has ended
	Claim      *Claim            `json:"claim,omitzero"`
	Checkpoint *CheckpointStatus `json:"checkpoint,omitzero"`
	Lease      *Lease            `json:"lease,omitzero"`
	Retiring   bool              `json:"retiring,omitzero"` // the target is being retired, which will end the work
	Unsigned   *Receipt          `json:"unsigned,omitzero"` // a receipt that the instance must sign and send back before the work is done
	Manifest   *Manifest         `json:"manifest,omitzero"`

	// Of StepChanges:
	Cursor  uint64   `json:"cursor,omitzero"`
	Changed []string `json:"changed,omitempty"` // tokens of checkpoints, and fingerprints of goals
	Missed  bool     `json:"missed,omitzero"`   // changes were missed, so recheck everything
}

// Done reports whether the end of the work is stored as a terminal fact, so that its delivery may be acknowledged.
func (s Settled) Done() bool {
	return s.Result != nil || s.Effect != nil || s.Lease != nil && s.Lease.Settled != nil
}

// Claim records which run owns a submission that was accepted on the route [Effects]. Its key is Key("goaleff", sourceSeq).
type Claim struct {
	V        int    `json:"v"`
	Instance string `json:"instanceId,omitzero"`
	Run      string `json:"run,omitzero"`
	Until    int64  `json:"until,omitzero"`    // after this time another instance may take the work
	Attempt  uint64 `json:"attempt,omitzero"`  // the number of runs so far
	Launched string `json:"launched,omitzero"` // the one run that has started the effect
	Cancel   string `json:"cancel,omitzero"`   // the mode of a cancel
	CancelID string `json:"cancelId,omitzero"` // id of the last cancel request

	Ended ReceiptOutcome `json:"ended,omitzero"` // set for an effect that gets a receipt; written before the terminal fact
}

// NameClaim records which submission has reserved a name. Its key is epname.<endpoint>.<name>. For a free name only V is set.
type NameClaim struct {
	V      int    `json:"v"`
	Caller Caller `json:"caller,omitzero"`
	ID     string `json:"id,omitzero"`
}

// The modes of a cancel.
const (
	Graceful  = "graceful"  // the handler may compensate, or still succeed
	Terminate = "terminate" // the goal is cancelled at once
)

// CancelArgs is the arguments of the reserved command cancel. It is answered with a [GoalStatus].
type CancelArgs struct {
	GoalID string `json:"goalId"`
	Mode   string `json:"mode,omitzero"` // Graceful if empty
}

// ResumeArgs is the arguments of the reserved command resume. It is answered with a [CheckpointStatus].
type ResumeArgs struct {
	Token    string `json:"token"`
	AnswerID string `json:"answerId,omitzero"`
}

// LeaseTuple names one lease of one item.
type LeaseTuple struct {
	Pool         string `json:"pool"`
	Caller       Caller `json:"caller"`
	ID           string `json:"id"`
	Attempt      uint64 `json:"attempt"`
	FencingToken uint64 `json:"fencingToken"`
}

// LeaseArgs is the arguments of the reserved command lease: a pool to take the next item from, or a lease to renew.
type LeaseArgs struct {
	Pool    string      `json:"pool,omitzero"`
	Renew   *LeaseTuple `json:"renew,omitzero"`
	WaitMs  uint64      `json:"waitMs,omitzero"`  // how long to wait for an item
	LeaseMs uint64      `json:"leaseMs,omitzero"` // 30 s if 0, and at most MaxLeaseMs
}

// MaxLeaseMs is the longest lease. It equals a pool's ack_wait, and a retirement may have to wait that long.
const MaxLeaseMs = 60_000

// Leased is the answer to lease. It is empty if the pool is empty. The answer to a renewal has no item.
type Leased struct {
	Lease         LeaseTuple `json:"lease,omitzero"`
	LeaseDeadline int64      `json:"leaseDeadline,omitzero"`
	Item          *Item      `json:"item,omitzero"`
}

// CommitArgs is the arguments of the reserved command commit. It is answered with the [Settlement].
type CommitArgs struct {
	Lease LeaseTuple      `json:"lease"`
	Data  json.RawMessage `json:"data,omitzero"`
	Error *Error          `json:"error,omitzero"`
}

// Position identifies one delivery of a message by a consumer. With it, any instance can acknowledge the delivery.
type Position struct {
	Stream   uint64 `json:"stream"`
	Consumer uint64 `json:"consumer"`
}

// Manifest is the record epmig: an endpoint's latest migration (§13.7).
type Manifest struct {
	V          int             `json:"v"`
	ID         string          `json:"id"`
	Generation uint64          `json:"generation"` // from 1; never used twice
	Inventory  json.RawMessage `json:"inventory"`
}

// OfCancel turns the answer to a [StepCancel] into that of the command cancel.
func (s Settled) OfCancel(step Settle) (GoalStatus, error) {
	switch {
	case s.Result == nil:
		return GoalStatus{State: GoalCancelling}, nil
	case s.Claim != nil && s.Claim.CancelID == step.ID && s.Result.State == GoalCancelled:
		return GoalStatus{State: GoalCancelled}, nil
	}
	data, _ := Marshal(s.Result) // cannot fail: it was decoded from JSON
	refusal := Refuse(FailedPrecondition, "goal %s is %s", step.Cancel.GoalID, s.Result.State)
	refusal.Details = []Detail{{Kind: CachedOutcome, Data: data}}
	return GoalStatus{}, refusal
}
