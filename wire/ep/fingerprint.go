package ep

import (
	"encoding/json"
	"maps"
	"slices"
)

// Fingerprint hashes the fields that determine a submission's effect (§13.4). body is any I-JSON object: fields that it lacks are left out.
func Fingerprint(a Address, body []byte) (string, error) {
	var in struct {
		ID     json.RawMessage `json:"id"`
		Op     json.RawMessage `json:"op"`
		Class  json.RawMessage `json:"class"`
		Target json.RawMessage `json:"target"`
		Args   json.RawMessage `json:"args"`
		Auth   json.RawMessage `json:"auth"`
		GoalID json.RawMessage `json:"goalId"`
	}
	if err := Unmarshal(body, &in); err != nil {
		return "", err
	}
	var op map[string]json.RawMessage
	_ = Unmarshal(in.Op, &op) // an op that is not an object carries no digests
	object := map[string]any{"endpoint": a.Endpoint, "command": a.Command, "caller": a.Caller}
	for name, value := range map[string]json.RawMessage{"id": in.ID, "class": in.Class, "target": in.Target, "args": in.Args,
		"goalId": in.GoalID, "inputDigest": op["inputDigest"], "outputDigest": op["outputDigest"]} {
		if value != nil && string(value) != "null" {
			object[name] = value
		}
	}
	var target map[string]json.RawMessage
	if Unmarshal(in.Target, &target) == nil && target != nil { // drop the fields that §13.4 does not list
		maps.DeleteFunc(target, func(name string, value json.RawMessage) bool {
			return string(value) == "null" || !slices.Contains([]string{"owner", "actor", "lifecycleUid", "mappingRevision"}, name)
		})
		object["target"] = target
	}
	if a.Mode != Untargeted {
		object["authz"] = a.Mode
	}
	var auth *string
	if Unmarshal(in.Auth, &auth) == nil && auth != nil {
		object["authDigest"] = Digest([]byte(*auth))
	}
	return DigestOf(object)
}
