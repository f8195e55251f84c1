package cotalcmd

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// Of a message above longBytes, a tool returns the first startBytes. One paste must not fill the context of every model.
const longBytes, startBytes = 8000, 2000

// longMessages keeps the latest messages of which a tool has returned only the start.
type longMessages struct {
	mu    sync.Mutex
	all   []longMessage // oldest first
	bytes int
}

type longMessage struct{ name, head, text string }

// start returns a message's line. For a long one, the line begins with the cursor of its rest.
func (l *longMessages) start(head, text string) (line string, cut bool) {
	if len(text) <= longBytes {
		return head + text, false
	}
	m := longMessage{rand.Text()[:8], head, text}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, m)
	l.bytes += len(text)
	for l.bytes > maxUnreadBytes && len(l.all) > 1 {
		l.bytes -= len(l.all[0].text)
		l.all = slices.Delete(l.all, 0, 1)
	}
	return m.piece(0, startBytes)
}

func (m longMessage) piece(from, most int) (line string, cut bool) {
	head, piece := m.head, ep.Cut(m.text[from:], most)
	if from > 0 {
		head += " (continued) "
	}
	if end := from + len(piece); end < len(m.text) {
		return fmt.Sprintf(`more="%s:%d" (%d bytes) %s%s`, m.name, end, len(m.text)-end, head, piece), true
	}
	return head + piece, false
}

const moreRule = " A line that begins with more= has only a part of a long message. Only if you need the rest, call inbox with that value as more."

// rest returns the answer with the piece at a cursor.
func (l *longMessages) rest(cursor string) (string, error) {
	name, offset, _ := strings.Cut(cursor, ":")
	from, _ := strconv.Atoi(offset)
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.all, func(m longMessage) bool { return m.name == name })
	if i < 0 || from <= 0 || from >= len(l.all[i].text) || !utf8.RuneStart(l.all[i].text[from]) {
		return "", errors.New("more must be a value from a recent answer of inbox or history")
	}
	line, cut := l.all[i].piece(from, answerBytes-len(l.all[i].head))
	text := "The end of the message."
	if cut {
		text = "A further part of the message." + moreRule
	}
	return text + fence(rand.Text(), []string{line}), nil
}
