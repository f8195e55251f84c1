package root

// The reference pages of the embedded contracts, which .ci/drift compares.

//go:generate sh -c "go run ../.. matrix show -o markdown > ../../../../docs/reference/matrix.md.new && mv ../../../../docs/reference/matrix.md.new ../../../../docs/reference/matrix.md"
//go:generate sh -c "go run ../.. matrix show --deputies -o markdown > ../../../../docs/reference/deputies.md.new && mv ../../../../docs/reference/deputies.md.new ../../../../docs/reference/deputies.md"
//go:generate sh -c "go run ../.. matrix show --invariants -o markdown > ../../../../docs/reference/invariants-cotal-v0.5.md.new && mv ../../../../docs/reference/invariants-cotal-v0.5.md.new ../../../../docs/reference/invariants-cotal-v0.5.md"
//go:generate sh -c "go run ../.. matrix show --contract cotal-v0.3 --invariants -o markdown > ../../../../docs/reference/invariants-cotal-v0.3.md.new && mv ../../../../docs/reference/invariants-cotal-v0.3.md.new ../../../../docs/reference/invariants-cotal-v0.3.md"
//go:generate sh -c "go run ../.. matrix show --contract aep-0.1 --invariants -o markdown > ../../../../docs/reference/invariants-aep-0.1.md.new && mv ../../../../docs/reference/invariants-aep-0.1.md.new ../../../../docs/reference/invariants-aep-0.1.md"
//go:generate sh -c "go run ../.. matrix show --contract cbqs-v2 --invariants -o markdown > ../../../../docs/reference/invariants-cbqs-v2.md.new && mv ../../../../docs/reference/invariants-cbqs-v2.md.new ../../../../docs/reference/invariants-cbqs-v2.md"
//go:generate sh -c "go run ../.. matrix show --scoped -o markdown > ../../../../docs/reference/scoped.md.new && mv ../../../../docs/reference/scoped.md.new ../../../../docs/reference/scoped.md"
