package records

import "github.com/cotalctl/cotalctl/wire/ep"

// decode parses the requested status and the stored one, and rejects unknown fields.
func decode[T any](r request, stored []byte) (asked, old T, err error) {
	if err := ep.UnmarshalClosed(r.data, &asked); err != nil {
		return asked, old, ep.Refuse(ep.BadRequest, "the status is unreadable: %v", err)
	}
	if stored != nil {
		if err := ep.UnmarshalClosed(stored, &old); err != nil {
			return asked, old, ep.Refuse(ep.Internal, "the stored status is damaged: %v", err)
		}
	}
	return asked, old, nil
}

func ownService(r request) bool { return len(r.qualifiers) == 1 && r.qualifiers[0] == r.by.Instance }

// nextService copies epoch, state and observed revision from the instance's request. The other fields belong to the manager, and are kept
// (§13.6).
func nextService(r request, stored []byte) (any, error) {
	asked, status, err := decode[ep.ServiceStatus](r, stored)
	switch {
	case err != nil:
		return nil, err
	case asked.Epoch != r.by.Epoch:
		return nil, ep.Refuse(ep.SenderMismatch, "epoch %d differs from the subject's epoch %d", asked.Epoch, r.by.Epoch)
	case asked.State != ep.Ready && asked.State != ep.Stopped || asked.ObservedSpecRevision > ep.MaxInteger:
		return nil, ep.Refuse(ep.BadRequest, "the state must be ready or stopped, and the revision below 2^53")
	case status.State == ep.Escalated:
		return nil, ep.Refuse(ep.FailedPrecondition, "the instance is escalated")
	case asked.Epoch < status.Epoch:
		return nil, ep.Refuse(ep.Conflict, "the stored status belongs to the later epoch %d", status.Epoch)
	}
	status.Epoch, status.State, status.ObservedSpecRevision, status.SourceSeq = asked.Epoch, asked.State, asked.ObservedSpecRevision, r.seq
	return status, nil
}

func validGoal(r request) bool {
	q := r.qualifiers
	return len(q) == 4 && ep.Work{Caller: ep.Caller{ID: ep.Join(q[:2]...), UID: q[2]}, ID: q[3]}.Valid()
}

// nextGoal accepts only non-terminal states. The commit service writes the terminal state, from the result.
func nextGoal(r request, stored []byte) (any, error) {
	asked, old, err := decode[ep.GoalStatus](r, stored)
	waits := asked.State == ep.GoalWaiting
	switch {
	case err != nil:
		return nil, err
	case !waits && asked.State != ep.GoalRunning && asked.State != ep.GoalCancelling:
		return nil, ep.Refuse(ep.BadRequest, "state must be running, waiting or cancelling, not %.32q", asked.State)
	case waits != (asked.Checkpoint != nil) || waits && !ep.ValidID(asked.Checkpoint.ID):
		return nil, ep.Refuse(ep.BadRequest, "a goal must name a checkpoint if and only if it is waiting")
	case old.State.Terminal() || old.State == ep.GoalCancelling && asked.State != ep.GoalCancelling:
		return nil, ep.Refuse(ep.FailedPrecondition, "the goal is %s", old.State)
	}
	asked.SourceSeq = r.seq
	return asked, nil
}

func validCheckpoint(r request) bool { return len(r.qualifiers) == 1 && ep.ValidID(r.qualifiers[0]) }

// nextCheckpoint only extends a checkpoint's deadline. The commit service creates and settles checkpoints.
func nextCheckpoint(r request, stored []byte) (any, error) {
	asked, status, err := decode[ep.CheckpointStatus](r, stored)
	switch {
	case err != nil:
		return nil, err
	case stored == nil:
		return nil, ep.Refuse(ep.NotFound, "there is no such checkpoint")
	case asked.State != ep.CheckpointWaiting || asked.SettledAnswerID != "":
		return nil, ep.Refuse(ep.BadRequest, "only the command settle can settle a checkpoint")
	}
	if refusal := status.Extend(asked.Timer, r.now); refusal != nil {
		return nil, refusal
	}
	status.SourceSeq = r.seq
	return status, nil
}
