package record

import "strings"

// generationBytes is the size at which a recent map drops its older half: about 50,000 reply subjects.
const generationBytes = 16 << 20

// recent is a map of bounded size that evicts the least recently used entries.
type recent[V any] struct {
	young, old map[recentKey]V
	bytes      int
}

type recentKey struct {
	program *program
	name    string
}

func (r *recent[V]) put(p *program, name string, v V) {
	if r.young == nil || r.bytes > generationBytes {
		r.young, r.old, r.bytes = make(map[recentKey]V, len(r.young)), r.young, 0
	}
	before := len(r.young)
	r.young[recentKey{p, strings.Clone(name)}] = v
	r.bytes += (len(r.young) - before) * (len(name) + overhead)
}

func (r *recent[V]) get(p *program, name string) (V, bool) {
	v, ok := r.young[recentKey{p, name}]
	if !ok {
		if v, ok = r.old[recentKey{p, name}]; ok {
			r.put(p, name, v)
		}
	}
	return v, ok
}
