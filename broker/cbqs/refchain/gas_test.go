package refchain

import (
	"encoding/json"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func readJSON(t *testing.T, name string, v any) {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name)
	same(t, nil, err)
	same(t, nil, json.Unmarshal(data, v))
}

// path sets up the code path that a gas vector names. The account's state before and after confirms that the path was taken.
type path struct {
	given         step
	caller        cbqs.Address
	in            cbqs.Instruction
	err           error
	before, after string
}

func standing(a *cbqs.Account) string {
	switch {
	case a == nil:
		return "none"
	case a.Suspended:
		return "suspended"
	case a.ActiveStreams == 0:
		return "idle"
	}
	return "billed"
}

func paths() map[string]path {
	longest := registerAt(slices.Repeat([]string{"wss://" + strings.Repeat("a", 2042)}, 4)...)
	metadata, key, closeIt := &cbqs.UpdateProvider{MetadataHash: &cbqs.ID{9}}, &cbqs.Key{9}, &cbqs.CloseStream{StreamID: id(0)}
	paysForOne := all(twoLapsed, do(owner, topUp(rate)))
	return map[string]path{
		"RegisterProvider/canonical_success_1_endpoint":                         {empty, provider, register, nil, "none", "none"},
		"RegisterProvider/maximum_size_success_4_endpoints_2048_uri_bytes_each": {empty, provider, longest, nil, "none", "none"},

		"UpdateProvider/metadata_only_success":                     {registered, provider, metadata, nil, "none", "none"},
		"UpdateProvider/rotate_signing_key_retains_previous":       {registered, provider, &cbqs.UpdateProvider{SigningKey: key}, nil, "none", "none"},
		"CreateStream/canonical_success":                           {active, owner, create(1), nil, "billed", "billed"},
		"CreateStream/first_stream_snapshots_rate":                 {funded, owner, create(0), nil, "idle", "billed"},
		"UpdateStream/rotate_admin_key_success":                    {active, owner, &cbqs.UpdateStream{StreamID: id(0), AdminKey: key}, nil, "billed", "billed"},
		"UpdateStream/bump_generation_only":                        {active, owner, bump, nil, "billed", "billed"},
		"CloseStream/canonical_success":                            {active, owner, closeIt, nil, "billed", "idle"},
		"CloseStream/last_stream_finalize_deletes_account":         {suspended, owner, closeIt, nil, "suspended", "none"},
		"CloseStream/finalize_revives_on_lower_stream_count":       {paysForOne, owner, closeIt, nil, "suspended", "billed"},
		"TopUpAccount/canonical_success":                           {active, payer, topUp(1), nil, "billed", "billed"},
		"TopUpAccount/creates_account":                             {registered, owner, topUp(MinTopUp), nil, "none", "idle"},
		"TopUpAccount/settles_writes_off_then_finalize_revives":    {lapsed, owner, topUp(rate), nil, "billed", "billed"},
		"SettleAccount/full_payment":                               {active, payer, settle, nil, "billed", "billed"},
		"SettleAccount/partial_payment_suspends":                   {lapsed, payer, settle, nil, "billed", "suspended"},
		"SettleAccount/suspended_no_revival":                       {suspended, payer, settle, nil, "suspended", "suspended"},
		"WithdrawAccount/partial_withdrawal":                       {rich, owner, take(MinTopUp), nil, "idle", "idle"},
		"WithdrawAccount/full_withdrawal_finalize_deletes_account": {rich, owner, withdraw, nil, "idle", "none"},

		"RegisterProvider/rejected_record_already_exists": {registered, provider, register, ErrProviderExists, "none", "none"},
		"UpdateProvider/rejected_no_provider_record":      {empty, provider, metadata, ErrNoProvider, "none", "none"},
		"CreateStream/rejected_owner_nonce_already_used":  {active, owner, create(0), ErrNonceUsed, "billed", "billed"},
		"UpdateStream/rejected_stream_closed":             {closed, owner, bump, ErrStreamClosed, "idle", "idle"},
		"CloseStream/rejected_stream_already_closed":      {closed, owner, closeIt, ErrStreamClosed, "idle", "idle"},
		"TopUpAccount/rejected_amount_zero":               {active, owner, topUp(0), ErrZeroAmount, "billed", "billed"},
		"SettleAccount/rejected_no_account_record":        {registered, payer, settle, ErrNoAccount, "none", "none"},
		"WithdrawAccount/rejected_active_streams_nonzero": {active, owner, withdraw, ErrStreamsActive, "billed", "billed"},
	}
}

type vector struct {
	Instruction, Path       string
	Bytes                   uint64   `json:"decoded_instruction_bytes"`
	ReservedReads           uint64   `json:"reserved_reads"`
	ReservedWrites          uint64   `json:"reserved_writes"`
	StateReads              *uint64  `json:"state_reads"`
	StateWrites             *uint64  `json:"state_writes"`
	ChargedReads            uint64   `json:"charged_reads"`
	ChargedWrites           uint64   `json:"charged_writes"`
	Hashed                  []uint64 `json:"hash_preimage_bytes"`
	Verifications           uint64   `json:"ed25519_verifications"`
	Accesses, Cycles, Cells uint64
	Rejected                bool
}

func TestGasVectors(t *testing.T) {
	var file struct{ Vectors []vector }
	readJSON(t, "gas-vectors-v2.json", &file)
	same(t, 27, len(file.Vectors))
	left := paths()
	for _, want := range file.Vectors {
		name := want.Instruction + "/" + want.Path
		p, ok := left[name]
		if !ok {
			t.Fatalf("%s has no path", name)
		}
		delete(left, name)
		t.Run(name, func(t *testing.T) {
			r := start(t, p.given)
			same(t, p.before, standing(r.account()))
			result := r.expect(p.caller, p.in, p.err)
			same(t, p.after, standing(r.account()))
			g := result.Gas
			got := vector{reflect.TypeOf(p.in).Elem().Name(), want.Path, g.InstructionBytes, g.ChargedReads, g.ChargedWrites, nil, nil,
				g.ChargedReads, g.ChargedWrites, append([]uint64{}, g.HashPreimageBytes...), 0, g.Accesses, g.Cycles, g.Cells, result.Err != nil}
			if !got.Rejected {
				got.StateReads, got.StateWrites = &g.StateReads, &g.StateWrites
			}
			same(t, want, got)
		})
	}
	same(t, 0, len(left))
}
