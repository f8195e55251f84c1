// Command outside uses the library as another module does. It takes a directory, a server's URL and a file for the doctor's report.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/spaces"
)

func main() {
	ctx, url := context.Background(), os.Args[2]
	dir := must(spaces.Open(spaces.Config{Dir: os.Args[1], Server: url}))
	fmt.Println("applied:", must(dir.Provision(ctx, "main", spaces.Provisioning{})).Applied)
	must(dir.Doctor(ctx, "main"))
	cred := must(dir.Mint(ctx, "main", spaces.User{Profile: "observer"}))
	nc := must(nats.Connect(url, cred.Options()...))
	fmt.Println("connected:", nc.IsConnected())
	nc.Close()
	must(dir.Revoke(ctx, "main", cred.Key))
	_, err := nats.Connect(url, cred.Options()...)
	fmt.Println("refused:", errors.Is(err, nats.ErrAuthorization))
	must(0, must(dir.Doctor(ctx, "main")).JSON(must(os.Create(os.Args[3]))))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
