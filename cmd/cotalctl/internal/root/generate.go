package root

// The reference pages of the embedded contracts, which .ci/drift compares.

//go:generate sh -c "go run ../.. matrix show -o markdown > ../../../../docs/matrix.md.new && mv ../../../../docs/matrix.md.new ../../../../docs/matrix.md"
//go:generate sh -c "go run ../.. matrix show --deputies -o markdown > ../../../../docs/deputies.md.new && mv ../../../../docs/deputies.md.new ../../../../docs/deputies.md"
//go:generate sh -c "go run ../.. matrix show --invariants -o markdown > ../../../../docs/invariants/cotal-v0.5.md.new && mv ../../../../docs/invariants/cotal-v0.5.md.new ../../../../docs/invariants/cotal-v0.5.md"
//go:generate sh -c "go run ../.. matrix show --contract cotal-v0.3 --invariants -o markdown > ../../../../docs/invariants/cotal-v0.3.md.new && mv ../../../../docs/invariants/cotal-v0.3.md.new ../../../../docs/invariants/cotal-v0.3.md"
//go:generate sh -c "go run ../.. matrix show --contract aep-0.1 --invariants -o markdown > ../../../../docs/invariants/aep-0.1.md.new && mv ../../../../docs/invariants/aep-0.1.md.new ../../../../docs/invariants/aep-0.1.md"
//go:generate sh -c "go run ../.. matrix show --contract cbqs-v2 --invariants -o markdown > ../../../../docs/invariants/cbqs-v2.md.new && mv ../../../../docs/invariants/cbqs-v2.md.new ../../../../docs/invariants/cbqs-v2.md"
//go:generate sh -c "go run ../.. matrix show --scoped -o markdown > ../../../../docs/scoped.md.new && mv ../../../../docs/scoped.md.new ../../../../docs/scoped.md"
