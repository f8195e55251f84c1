package trust

import "path/filepath"

// PolicyFile is where a directory keeps the policy of a space as it was last applied, relative to the directory.
func PolicyFile(space string) string { return filepath.Join("spaces", space, "policy.yaml") }
