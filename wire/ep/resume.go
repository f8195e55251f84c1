package ep

import "github.com/cotalctl/cotalctl/wire"

// SignedResume is the signed form of a resume (§13.10). Its holder presents it in the auth slot of the command resume.
type SignedResume struct {
	Seal
	Token    string `json:"token"`
	GoalID   string `json:"goalId"`
	AnswerID string `json:"answerId,omitzero"`
	Holder   Caller `json:"holder"`
	IssuedAt int64  `json:"iat"`
	Expires  int64  `json:"exp"`
	Nonce    string `json:"nonce"`
}

// PlaneKeyPrefix begins the id of a key with which the plane signs the resumes of any holder. It is no approver's signature.
const PlaneKeyPrefix = "plane-"

// Resume verifies a signed resume for a checkpoint of an endpoint. The caller ensures that the holder presents it, and only once.
func (t *Trust) Resume(data []byte, endpoint string, args ResumeArgs, checkpoint CheckpointSpec) error {
	const what = "a signed resume"
	var r SignedResume
	if err := readSealed(what, data, &r, &r.Seal); err != nil {
		return err
	} else if !ValidID(r.Nonce) {
		return Refuse(ContractInvalid, "%s needs a nonce of 1 to 64 characters from A-Z a-z 0-9 _ -", what)
	} else if _, err := t.attested(what, data, r.Seal, wire.RoleResume, endpoint, r.IssuedAt, t.Now); err != nil {
		return err
	}
	switch {
	case r.Token != args.Token || r.AnswerID != args.AnswerID || r.GoalID != checkpoint.GoalID || r.Holder != checkpoint.Holder:
		return Refuse(PermissionDenied, "%s is bound to another checkpoint, answer or holder", what)
	case t.Now.UnixMilli() >= r.Expires || t.Now.UnixMilli() < r.IssuedAt-ClockSlack.Milliseconds():
		return Refuse(Expired, "%s has expired or is not valid yet", what)
	}
	return nil
}
