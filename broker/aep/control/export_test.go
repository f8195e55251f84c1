package control

import "time"

// EndSettling lets a router with a long grace route at once.
func (r *Router) EndSettling() { r.settled.Store(new(time.Time)) }
