package sample

import "testing"

func TestPasses(t *testing.T) { t.Log("the log of a pass") }

func TestListedSkip(t *testing.T) { t.Skip() }

func TestOtherSkip(t *testing.T) { t.Skip("a program is missing") }

func TestFails(t *testing.T) {
	t.Run("good", TestPasses)
	t.Run("it's (bad) $HOME", func(t *testing.T) { t.Error("a wrong result") })
}

func TestPanics(*testing.T) {
	go panic("in a goroutine")
	select {}
}
