package refchain

// The metering schedule of §15.1. No instruction verifies a signature, so that price is left out.
const (
	handlerCycles = 20
	byteCycles    = 1
	hashWordBytes = 32
	wordCycles    = 6
	writeCells    = 1000
)

// Gas is the cost of one instruction (§15.1). A rejected instruction costs as much as an admitted one.
type Gas struct {
	InstructionBytes            uint64
	HashPreimageBytes           []uint64
	ChargedReads, ChargedWrites uint64 // the reads and writes that the instruction is charged for
	StateReads, StateWrites     uint64 // the slots that the handler touched; after a rejection, only informational
	Accesses, Cycles, Cells     uint64
}

func (e *execution) gas(k kind, size int) Gas {
	g := Gas{
		InstructionBytes: uint64(size), HashPreimageBytes: e.hashed,
		ChargedReads: k.reads, ChargedWrites: k.writes,
		StateReads: uint64(len(e.read)), StateWrites: uint64(len(e.records) + len(e.native)),
		Accesses: k.reads + k.writes, Cycles: handlerCycles + byteCycles*uint64(size), Cells: writeCells * k.writes,
	}
	for _, n := range e.hashed {
		g.Cycles += wordCycles * max(1, (n+hashWordBytes-1)/hashWordBytes)
	}
	return g
}
