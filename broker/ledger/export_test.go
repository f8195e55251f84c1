package ledger

// Waiting returns how many callers wait for the lock of a key, which must be held.
func (s *Store) Waiting(key string) int {
	s.turns.mu.Lock()
	defer s.turns.mu.Unlock()
	return s.turns.named[key].users - 1
}
