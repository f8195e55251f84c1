package demo

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

// shortLifetime is the lifetime of the token whose expiry the demo waits for.
const shortLifetime = 3 * time.Second

// loginDemo is a chat whose members log in through the auth callout.
type loginDemo struct {
	*demo
	issuer     *local.Issuer
	rules      *login.Rules
	out        target.Out
	log        serviceLog
	alice, bob *member
}

type member struct {
	*participant
	chat *nats.Subscription
}

// RunLogin is [Run] for the scenario of the auth callout.
func RunLogin(env *space.Env, text io.Writer) (*Document, error) {
	return play(env, text, func(base *demo) error {
		d := &loginDemo{demo: base, log: make(serviceLog, 64)}
		return target.InTurn(d.startIssuer, d.provisionCallout, d.startBroker, d.startService, d.talk, d.forge, d.renew)
	})
}

// token signs a token. If signing fails it returns "", and the login that uses the token is then reported as failed.
func (d *loginDemo) token(user, role string, lifetime time.Duration) string {
	token, _ := d.issuer.Sign(d.issuer.Keycloak(user, []string{role}, time.Now(), lifetime))
	return token
}

// logIn connects and subscribes to the chat. The options supply the token.
func (d *loginDemo) logIn(user string, options ...nats.Option) (*member, error) {
	inbox := "_INBOX_member." + user
	c, err := d.dial(principal{actor: user, inbox: inbox},
		append(options, nats.UserCredentials(d.out.Path(calloutkeys.SentinelFile)), nats.CustomInboxPrefix(inbox), nats.NoEcho()))
	if err != nil {
		return nil, err
	}
	chat, err := c.nc.SubscribeSync("chat.*")
	return &member{c, chat}, errors.Join(err, c.nc.Flush())
}

func (m *member) tell(other *member, text string) (string, error) {
	if err := m.nc.Publish("chat."+m.actor, []byte(text)); err != nil {
		return "", err
	}
	msg, err := other.chat.NextMsg(answerWait)
	if err != nil {
		return "", err
	}
	if string(msg.Data) != text {
		return "", fmt.Errorf("%s received %q instead of %q", other.actor, msg.Data, text)
	}
	return fmt.Sprintf("%s reads on %s: %q", other.actor, msg.Subject, msg.Data), nil
}

func (d *loginDemo) talk() (err error) {
	d.step("2. Alice and Bob log in with their tokens and talk")
	if d.alice, err = d.logIn("alice", nats.Token(d.token("alice", "staff", time.Hour))); err != nil {
		return fmt.Errorf("alice logs in: %w", err)
	}
	if d.bob, err = d.logIn("bob", nats.Token(d.token("bob", "staff", time.Hour))); err != nil {
		return fmt.Errorf("bob logs in: %w", err)
	}
	answer, err := d.alice.tell(d.bob, "Lunch at noon?")
	d.accepted("alice asks", answer, err)
	answer, err = d.bob.tell(d.alice, "Yes. Where?")
	d.accepted("bob answers", answer, err)
	return nil
}

func (d *loginDemo) forge() error {
	d.step("3. Forgeries and unknown users are refused")
	answer, err := d.bob.tryPublish("chat.alice", []byte("I will pay."))
	d.refused("bob writes as alice", answer, err)
	answer, err = d.bob.trySubscribe(d.alice.inbox + ".>")
	d.refused("bob subscribes to alice's inbox", answer, err)
	hers, his := d.token("alice", "staff", time.Hour), d.token("bob", "staff", time.Hour)
	forged := hers[:strings.LastIndex(hers, ".")+1] + his[strings.LastIndex(his, ".")+1:]
	d.refusedLogin("bob puts alice's name into his token", forged, identity.BadSignature)
	d.refusedLogin("a user named * logs in", d.token("*", "staff", time.Hour), login.BadClaim)
	d.refusedLogin("carol logs in without the role staff", d.token("carol", "guest", time.Hour), login.NoRule)
	return nil
}

// refusedLogin records a login that the service must refuse for the given reason.
func (d *loginDemo) refusedLogin(tried, token, want string) {
	_, denial := d.logIn("stranger", nats.Token(token))
	if !errors.Is(denial, nats.ErrAuthorization) {
		d.refused(tried, "", fmt.Errorf("the error is not an authorization violation: %v", denial))
		return
	}
	reason, err := d.log.refusal()
	if err == nil && reason != want {
		err = fmt.Errorf("the reason is %s instead of %s", reason, want)
	}
	d.refused(tried, fmt.Sprintf("%v; the service logs %s", denial, reason), err)
}

func (d *loginDemo) renew() error {
	d.step("4. A token expires, and the client renews it")
	first, used, back := d.token("bob", "staff", shortLifetime), false, make(chan struct{}, 1)
	next := func() string { // nats.go calls it under the lock of the connection
		if used {
			return d.token("bob", "staff", time.Hour)
		}
		used = true
		return first
	}
	phone, err := d.logIn("bob", nats.TokenHandler(next), nats.ReconnectWait(10*time.Millisecond),
		nats.ReconnectHandler(func(*nats.Conn) { back <- struct{}{} }))
	d.accepted("bob's phone logs in with a token for "+shortLifetime.String(), "subscribed to chat.*", err)
	if err != nil {
		return nil
	}
	select {
	case <-back:
		err = phone.nc.Flush()
	case <-time.After(shortLifetime + answerWait):
		err = errors.New("the phone did not reconnect")
	case <-d.env.Context.Done():
		return d.env.Context.Err()
	}
	d.accepted("that login expires, and the phone sends a new token", "reconnected", err)
	answer, err := d.alice.tell(phone, "At the corner.")
	d.accepted("the phone's subscription still works", answer, err)
	d.refusedLogin("the old token is used again", first, login.Expired)
	return nil
}
