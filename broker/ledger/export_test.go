package ledger

// Waiting counts those who wait for the turn of a key that somebody holds.
func (s *Store) Waiting(key string) int {
	s.turns.mu.Lock()
	defer s.turns.mu.Unlock()
	return s.turns.named[key].users - 1
}
