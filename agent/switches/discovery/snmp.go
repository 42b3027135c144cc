package discovery

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/gosnmp/gosnmp"

	"github.com/clustervision/luna/internal/plural"
)

const (
	// requestTimeout bounds the time for an answer. A request without an answer is sent a second time.
	requestTimeout = 2 * time.Second
	// repetitions is the number of rows in an answer. Some switches do not answer requests for more rows.
	repetitions = 16
	// maxRows limits the memory for the answers of a faulty switch.
	maxRows = 100_000
	// maxText limits the length of names and errors in bytes.
	maxText = 100
)

// The algorithms of SNMP version 3, by the values of snmp_auth_type and snmp_priv_type.
var (
	authTypes = map[string]gosnmp.SnmpV3AuthProtocol{
		"md5": gosnmp.MD5, "sha": gosnmp.SHA, "sha224": gosnmp.SHA224, "sha256": gosnmp.SHA256, "sha384": gosnmp.SHA384, "sha512": gosnmp.SHA512,
	}
	privTypes = map[string]gosnmp.SnmpV3PrivProtocol{
		"des": gosnmp.DES, "aes": gosnmp.AES, "aes192": gosnmp.AES192, "aes256": gosnmp.AES256, "aes192c": gosnmp.AES192C, "aes256c": gosnmp.AES256C,
	}
)

// client returns an SNMP client. A client must not be used concurrently.
func (s Switch) client(ctx context.Context) *gosnmp.GoSNMP {
	c := &gosnmp.GoSNMP{
		Context: ctx, Target: s.Addr.Addr().String(), Port: s.Addr.Port(), Version: gosnmp.Version2c, Community: s.Read,
		Timeout: requestTimeout, Retries: 1, MaxRepetitions: repetitions,
	}
	if s.SNMPUser == "" {
		return c
	}
	login := &gosnmp.UsmSecurityParameters{UserName: s.SNMPUser}
	c.Version, c.SecurityModel, c.SecurityParameters, c.MsgFlags = gosnmp.Version3, gosnmp.UserSecurityModel, login, gosnmp.NoAuthNoPriv
	c.ContextName = s.SNMPContext
	if s.SNMPAuth != "" {
		login.AuthenticationProtocol, login.AuthenticationPassphrase, c.MsgFlags = authTypes[or(s.SNMPAuthType, "sha")], s.SNMPAuth, gosnmp.AuthNoPriv
	}
	if s.SNMPPriv != "" {
		login.PrivacyProtocol, login.PrivacyPassphrase, c.MsgFlags = privTypes[or(s.SNMPPrivType, "aes")], s.SNMPPriv, gosnmp.AuthPriv
	}
	return c
}

func or(value *string, unset string) string {
	if value == nil {
		return unset
	}
	return *value
}

// agent is the SNMP agent of a switch.
type agent struct {
	*gosnmp.GoSNMP
	rows int // received so far
}

var (
	errTooLarge = fmt.Errorf("the tables have more than %d rows or %d ports", maxRows, maxPorts)
	errLoop     = errors.New("the OIDs are not increasing, and the same rows come again")
	errEmpty    = errors.New("an answer has no rows")
)

// statusError is the error status of an answer (RFC 3416, section 3).
type statusError gosnmp.SNMPError

func (e statusError) Error() string {
	return "an answer has the error status " + gosnmp.SNMPError(e).String()
}

// walk calls f with the index and the value of each row of a column. Without an error, f has got all rows. The walk of the library
// is not used, because it takes an error status for the end of the column. Some switches send the rows in the order of a hash
// table, so only a repeated request shows an endless walk.
func (a *agent) walk(column string, f func(index []int, value gosnmp.SnmpPDU)) error {
	asked := map[string]bool{}
	for next := column; !asked[next]; {
		asked[next] = true
		rows, err := a.after(next)
		if next == column && errors.Is(err, statusError(gosnmp.NoSuchName)) {
			return nil // "no such column" in SNMP version 1
		}
		if err != nil {
			return err
		}
		for _, v := range rows {
			rest, ok := strings.CutPrefix(v.Name, column+".")
			if !ok || v.Type == gosnmp.EndOfMibView {
				return nil
			}
			if a.rows++; a.rows > maxRows {
				return errTooLarge
			}
			var index []int
			for word := range strings.SplitSeq(rest, ".") {
				n, _ := strconv.Atoi(word) // the library has parsed the number
				index = append(index, n)
			}
			f(index, v)
			next = v.Name
		}
	}
	return errLoop
}

// after returns the rows after an OID. If the answer is too large for the switch, after requests fewer rows from then on.
func (a *agent) after(oid string) ([]gosnmp.SnmpPDU, error) {
	for {
		p, err := a.GetBulk([]string{oid}, 0, a.MaxRepetitions)
		switch {
		case err != nil:
			return nil, err
		case a.MaxRepetitions > 1 && (p.Error == gosnmp.TooBig || p.Error == gosnmp.NoError && len(p.Variables) == 0):
			a.MaxRepetitions /= 2
		case p.Error != gosnmp.NoError:
			return nil, statusError(p.Error)
		case len(p.Variables) == 0:
			return nil, errEmpty
		default:
			return p.Variables, nil
		}
	}
}

// column returns the values of a column whose index is one number.
func column[T any](a *agent, oid string, value func(gosnmp.SnmpPDU) T) (map[int]T, error) {
	values := map[int]T{}
	return values, a.walk(oid, func(index []int, v gosnmp.SnmpPDU) { values[index[0]] = value(v) })
}

// isSilence reports whether the error means that an answer is missing.
func isSilence(err error) bool {
	return errors.Is(err, gosnmp.ErrMaxRetriesExceeded) || errors.Is(err, context.DeadlineExceeded)
}

// explain returns an error for administrators. After a panic, an error of the library contains the stacks of all
// goroutines.
func (a *agent) explain(err error) error {
	deadline, _ := a.Context.Deadline()
	line, _, _ := strings.Cut(err.Error(), "\n")
	switch {
	case a.rows > 0 && !time.Now().Before(deadline):
		return fmt.Errorf("the switch answers, but its tables are too large for its speed: the time has ended after %d rows. Raise the limit for SNMP requests in the switch", a.rows)
	case a.rows > 0 && isSilence(err):
		return fmt.Errorf("the switch has stopped answering after %s of its tables: check its load and the network", plural.Count(a.rows, "row", "rows"))
	case isSilence(err):
		return errors.New("no answer by SNMP in time: check the address, the SNMP community or user, and the access list of the switch")
	case errors.Is(err, gosnmp.ErrUnknownUsername), errors.Is(err, gosnmp.ErrWrongDigest), errors.Is(err, gosnmp.ErrDecryption),
		errors.Is(err, gosnmp.ErrUnknownSecurityLevel), strings.Contains(line, "not authentic"):
		return fmt.Errorf("the switch refuses the SNMP login: check the user, the passwords, snmp_auth_type and snmp_priv_type (%.100s)", line)
	case errors.Is(err, statusError(gosnmp.AuthorizationError)), errors.Is(err, gosnmp.ErrUnknownReportPDU):
		return fmt.Errorf("the switch refuses the request: check the SNMP view and the context of the community or user (%.100s)", line)
	}
	return fmt.Errorf("the switch sends no valid table: %s", line[:min(len(line), maxText)])
}

// number returns a value of a number type, or 0.
func number(v gosnmp.SnmpPDU) int { return int(gosnmp.ToBigInt(v.Value).Int64()) }

// text returns a value of a text type, or "". Control characters are replaced.
func text(v gosnmp.SnmpPDU) string {
	b, _ := v.Value.([]byte)
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(string(b[:min(len(b), maxText)]), "")))
}
