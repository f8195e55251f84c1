package mint

import "bytes"

// PlaneHead begins a credential file that an authority plane has written.
const PlaneHead = "# server: "

// SplitUsers returns the text of each user in such a file, which alone may have several. Any other file is one text.
func SplitUsers(data []byte) (users [][]byte) {
	if !bytes.HasPrefix(data, []byte(PlaneHead)) || !bytes.Contains(data, []byte(credsJWT)) {
		return [][]byte{data}
	}
	for _, rest := range bytes.Split(data, []byte(credsJWT))[1:] {
		users = append(users, append([]byte(credsJWT), rest...))
	}
	return users
}
