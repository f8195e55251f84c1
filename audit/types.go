package audit

import (
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
)

// Cache keeps the user JWTs that one audit has verified for the next. The zero value is empty.
type Cache = inventory.Cache

// Recognizer tells the audit which credentials another implementation has made.
type Recognizer = inventory.Recognizer
