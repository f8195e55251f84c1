package doctor_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/matrix"
)

// A program checks at its start that the servers meet the needs of its contract. A server with default limits does not meet Cotal's.
func Example() {
	system := server.NewAccount("SYS")
	broker, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: -1, NoSigs: true, SystemAccount: "SYS",
		Accounts: []*server.Account{system}, Users: []*server.User{{Username: "sys", Password: "secret", Account: system}}})
	if err != nil {
		log.Fatal(err)
	}
	broker.Start()
	defer broker.Shutdown()
	broker.ReadyForConnections(time.Minute)

	contract, err := matrix.Embedded("cotal-v0.5")
	if err != nil {
		log.Fatal(err)
	}
	floors, err := doctor.FloorsOf(contract, nil)
	if err != nil {
		log.Fatal(err)
	}
	nc, err := nats.Connect(broker.ClientURL(), nats.UserInfo("sys", "secret")) // a user of the system account
	if err != nil {
		log.Fatal(err)
	}
	defer nc.Close()
	snapshot, err := doctor.Gather(context.Background(), nc, doctor.Options{Servers: 1, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	report := doctor.Judge(snapshot, floors, doctor.Expect{Servers: 1})
	for _, check := range report.Checks {
		if check.Status == doctor.Fail {
			fmt.Println(check.ID, check.Title)
		}
	}
	fmt.Println("fit:", report.ExitCode() == 0)
	// Output:
	// D004 max_control_line
	// D006 JetStream enabled
	// fit: false
}
