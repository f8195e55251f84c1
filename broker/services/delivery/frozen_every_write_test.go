//go:build integration && long

package delivery_test

import "testing"

func TestLongFrozen(t *testing.T) { testBroken(t, 1, true, 1) }
