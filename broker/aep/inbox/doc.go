// Package inbox is the JSON API of the approval page. It shows each login the waiting requests, sessions, history and rules that it may see.
// Its state comes from the log alone, so all instances agree. All checks are made here, not in the page.
// Start in inbox.go, which has the routes.
//
// Every route needs "Authorization: Bearer TOKEN", unless the instance has an anonymous login, which is read-only.
// A POST needs "Content-Type: application/json". A failure is a [Problem]. Times are milliseconds since 1970 by the server's clock.
// Members that are false, 0 or empty are left out, lists too. A key is opaque, safe in a path, and the same on all instances.
//
//	GET    /inbox/feed                    one [Now] per line: at once, on every change, and at least every 15 s; ends with the login
//	GET    /inbox/now                     [Now], once
//	GET    /inbox/requests/{key}          [Request]; read it again when Now.Revision changes
//	GET    /inbox/requests/{key}/steps/{step}  [File]: what a [Step] wrote
//	POST   /inbox/requests/{key}/answer   [Answer], gives 202 and [Sent]
//	GET    /inbox/requests/{key}/rule     [Offer]: the rules that can be made from this request
//	POST   /inbox/requests/{key}/rule     [NewRule], gives 202 and [Sent]; it also approves the request, if that still waits
//	GET    /inbox/groups/{key}            [Group]; it has no members when none waits any more
//	POST   /inbox/answers                 [GroupAnswer], gives 200 and [GroupSent]
//	POST   /inbox/sessions/{key}/{verb}   [Order], gives 202 and [Ack] within 10 s; the verbs are stop, pause and resume
//	GET    /inbox/history                 [History]
//	GET    /inbox/rules                   [Rules]
//	DELETE /inbox/rules/{key}             204, when the rule answers on no instance any more
//
// The filters of the history are all optional: since and until (times), party (that asked), session (a key), answer (a [State]),
// by (a party, or "_rule", "_terminal", "_nobody"), within (a person answered in fewer milliseconds than this), has (text in the command),
// dangerous=1, before (History.Next of the previous page), limit (default 50, at most 200).
package inbox
