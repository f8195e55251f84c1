package compile

import (
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Pattern is a NATS subject that may have wildcards. It is a string.
type Pattern = subject.Pattern

// Permission is one entry of an allow or deny list: a [Pattern] and, for a subscription, perhaps a queue group.
type Permission = subject.Entry
