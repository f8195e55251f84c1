package spaces_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/spaces"
)

const shop = `
policy: shop
profiles:
  web: {publish: "orders.{tenant}.>"}
`

// A service applies its policy, checks its servers, and gives a tenant a credential that it later revokes.
func Example() {
	ctx := context.Background()
	folder, err := os.MkdirTemp("", "example")
	check(err)
	defer os.RemoveAll(folder)
	config := spaces.Config{Dir: filepath.Join(folder, ".cotal")}

	// The first Apply makes the directory, with the configuration that the servers need.
	dir, err := spaces.Open(config)
	check(err)
	_, err = dir.Apply(ctx, spaces.Policy{Text: []byte(shop)})
	check(err)
	broker := startServer(filepath.Join(config.Dir, "server.conf"))
	defer broker.WaitForShutdown()
	defer broker.Shutdown()

	config.Server = broker.ClientURL()
	dir, err = spaces.Open(config)
	check(err)
	report, err := dir.Doctor(ctx, "shop")
	check(err)
	fmt.Println("judged by", report.JudgedBy[:11])

	cred, err := dir.Mint(ctx, "shop", spaces.User{Profile: "web", Params: map[string]any{"tenant": "acme"}, TTL: time.Hour})
	check(err)
	nc, err := dir.Connect(ctx, cred) // elsewhere: nats.Connect(url, cred.Options()...)
	check(err)
	defer nc.Close()
	fmt.Println(cred.Name, "is connected:", nc.IsConnected())

	_, err = dir.Revoke(ctx, "shop", cred.Name)
	check(err)
	_, err = dir.Connect(ctx, cred)
	fmt.Println("refused:", errors.Is(err, spaces.ErrRefused))
	// Output:
	// judged by policy shop
	// web.acme is connected: true
	// refused: true
}

func ExampleError() {
	folder, err := os.MkdirTemp("", "example")
	check(err)
	defer os.RemoveAll(folder)
	dir, err := spaces.Open(spaces.Config{Dir: filepath.Join(folder, ".cotal")})
	check(err)
	_, err = dir.Mint(context.Background(), "", spaces.User{Profile: "web"})
	fmt.Println(errors.Is(err, spaces.ErrNoSpace))

	_, err = dir.Apply(context.Background(), spaces.Policy{Text: []byte(shop)})
	check(err)
	_, err = dir.Mint(context.Background(), "", spaces.User{Profile: "wbe"})
	if e, ok := errors.AsType[*spaces.Error](err); ok && errors.Is(err, spaces.ErrInvalid) {
		fmt.Printf("%v\n%s\n", e, e.Hint)
	}
	// Output:
	// true
	// shop has no profile "wbe"; its profiles are web
	// did you mean "web"?
}

// startServer stands for nats-server -c FILE.
func startServer(config string) *server.Server {
	options, err := server.ProcessConfigFile(config)
	check(err)
	options.Host, options.Port, options.NoLog, options.NoSigs = "127.0.0.1", -1, true, true
	s, err := server.NewServer(options)
	check(err)
	s.Start()
	if !s.ReadyForConnections(time.Minute) {
		log.Fatal("the server has not started")
	}
	return s
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
