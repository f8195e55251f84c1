// Package randid makes the random ids that people and models read, and type again.
package randid

import "crypto/rand"

// New is [rand.Text], but never begins with S. An NKey seed does, so output would redact such an id as a part of one.
func New() string {
	for {
		if id := rand.Text(); id[0] != 'S' {
			return id
		}
	}
}
