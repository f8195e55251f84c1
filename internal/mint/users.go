package mint

import "bytes"

// PlaneHead begins a credential file that an authority plane has written.
const PlaneHead = "# server: "

// SplitUsers splits a file that begins with [PlaneHead] into one text per user. Any other file is returned whole.
func SplitUsers(data []byte) (users [][]byte) {
	if !bytes.HasPrefix(data, []byte(PlaneHead)) || !bytes.Contains(data, []byte(credsJWT)) {
		return [][]byte{data}
	}
	for _, rest := range bytes.Split(data, []byte(credsJWT))[1:] {
		users = append(users, append([]byte(credsJWT), rest...))
	}
	return users
}
