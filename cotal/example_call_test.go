package cotal_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func ExampleEndpoint_Call() {
	ctx := context.Background()
	c, err := cotal.Connect("", cotal.CredentialsFile("alice.creds"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	dice, err := c.Endpoint(ctx, "com.acme.dice")
	if err != nil {
		log.Fatal(err)
	}
	var out struct {
		Rolled int `json:"rolled"`
	}
	err = dice.Call(ctx, "roll", map[string]int{"sides": 6}, &out)
	var failure *cotal.Error
	if errors.As(err, &failure) && failure.Outcome == ep.NotExecuted {
		log.Print("safe to send again: ", failure)
	}
}

func ExampleEndpoint_Scatter() {
	ctx := context.Background()
	c, err := cotal.Connect("", cotal.CredentialsFile("alice.creds"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	dice, err := c.Endpoint(ctx, "com.acme.dice")
	if err != nil {
		log.Fatal(err)
	}
	gathered, err := dice.Scatter(ctx, "roll", map[string]int{"sides": 6})
	if err != nil {
		log.Fatal(err)
	}
	for _, answer := range gathered.Answers {
		fmt.Println(answer.By.Instance, string(answer.Data), answer.Error)
	}
	fmt.Println("complete:", gathered.Complete(), "missing:", gathered.Missing)
}

func ExampleConn_Serve() {
	ctx := context.Background()
	c, err := cotal.Connect("", cotal.CredentialsFile("dice.creds"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	s, err := c.Serve(ctx, nil)
	if err != nil {
		log.Fatal(err)
	}
	s.Handle("roll", func(ctx context.Context, r *cotal.Request) (any, error) {
		var in struct {
			Sides int `json:"sides"`
		}
		if err := r.Decode(&in); err != nil {
			return nil, err
		} else if in.Sides < 1 {
			return nil, ep.Refuse(ep.BadRequest, "a die needs a side")
		}
		return map[string]int{"rolled": 1 + rand.N(in.Sides)}, nil
	})
	if err := s.Run(ctx); err != nil {
		log.Fatal(err)
	}
}

func TestGoPageShowsTheExamples(t *testing.T) {
	page, examples := must.Get(os.ReadFile("../docs/reference/cotal-go.md")), must.Get(os.ReadFile("example_call_test.go"))
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllSubmatch(page, -1)
	words := func(code []byte) string { return strings.Join(strings.Fields(string(code)), " ") }
	for _, block := range blocks {
		if !strings.Contains(words(examples), words(block[1])) {
			t.Errorf("no example has\n%s", block[1])
		}
	}
	if len(blocks) < 4 {
		t.Errorf("got %d blocks of code, want 4", len(blocks))
	}
}
