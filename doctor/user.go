package doctor

import "encoding/json"

// SubjectUserInfo asks the connected server, and no other, about the connection's user.
const SubjectUserInfo = "$SYS.REQ.USER.INFO"

// User is a broker's view of the doctor's credential.
type User struct {
	Account string `json:"account"` // public key
}

func (u *User) decode(_ Server, data []byte) string {
	var d User
	if err := json.Unmarshal(data, &d); err != nil || d.Account == "" {
		return "USER.INFO data names no account"
	}
	*u = d
	return ""
}
