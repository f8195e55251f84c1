package batch

import "golang.org/x/sync/errgroup"

const spacesAtOnce = 8

// Schedule runs parsed lines: several spaces at once, and the lines of each space in order. Consecutive lines that can share work form
// one step.
type Schedule[L any] struct {
	InOrder bool // run one space at a time, in the order of the lines

	Space func(L) string
	Joins func(step []L, next L) bool
	Step  func([]L) // each line reports its own result
}

// Run returns when all lines have run.
func (s Schedule[L]) Run(lines []L) {
	if s.InOrder {
		s.steps(lines)
		return
	}
	var names []string
	of := map[string][]L{}
	for _, l := range lines {
		name := s.Space(l)
		if of[name] == nil {
			names = append(names, name)
		}
		of[name] = append(of[name], l)
	}
	var all errgroup.Group
	all.SetLimit(spacesAtOnce)
	for _, name := range names {
		all.Go(func() error { s.steps(of[name]); return nil })
	}
	_ = all.Wait()
}

func (s Schedule[L]) steps(lines []L) {
	for len(lines) > 0 {
		n := 1
		for n < len(lines) && s.Joins(lines[:n], lines[n]) {
			n++
		}
		s.Step(lines[:n])
		lines = lines[n:]
	}
}
