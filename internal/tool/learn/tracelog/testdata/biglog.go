// Biglog writes a trace log of the given number of megabytes, for measuring the reader. Every connection, subject and inbox is new,
// no connection closes, and the last 5 % are one line without an end.
package main

import (
	"bytes"
	"fmt"
	"log"
	"os"
	"strconv"
)

const mark = "#########"

// connection returns the lines of one connection, with a mark wherever its number stands.
func connection(user int) []byte {
	head := "[1] 2026/01/02 03:04:05.000006 [TRC] 127.0.0.1:50000 - cid:" + mark + " - "
	b := fmt.Appendf(nil, "%s<<- [CONNECT {\"user\":\"u%d\",\"name\":\"app%[2]d\",\"lang\":\"go\"}]\n", head, user)
	head += fmt.Sprintf(`"v1.55.0:go:app%d" - "APP/user:u%[1]d" - `, user)
	const inbox = "_INBOX.Xq3Lr8Zk1Vb7N" + mark
	b = fmt.Appendf(b, "%s<<- [SUB %s.*  1]\n", head, inbox)
	for i := range 10 {
		b = fmt.Appendf(b, "%s<<- [PUB orders.w%s%d.created %s.%[3]d 128]\n", head, mark, i, inbox)
		b = fmt.Appendf(b, "%s<<- MSG_PAYLOAD: [\"%0128d\"]\n", head, 0)
		b = fmt.Appendf(b, "%s->> [MSG %s.%d 1 27]\n", head, inbox, i)
		b = fmt.Appendf(b, "%s->> MSG_PAYLOAD: [%q]\n", head, `{"stream":"ORDERS","seq":1}`)
	}
	return b
}

func main() {
	megabytes, err := strconv.Atoi(os.Args[len(os.Args)-1])
	if err != nil {
		log.Fatal("usage: biglog MEGABYTES")
	}
	users, endless := [][]byte{connection(0), connection(1), connection(2)}, bytes.Repeat([]byte("x"), 1<<16)
	for n, left := 0, megabytes*1e6; left > 0; n++ {
		text := endless
		if left > megabytes*1e6/20 {
			text = bytes.ReplaceAll(users[n%len(users)], []byte(mark), fmt.Appendf(nil, "%09d", n))
		}
		if _, err := os.Stdout.Write(text); err != nil {
			log.Fatal(err)
		}
		left -= len(text)
	}
}
