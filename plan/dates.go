package plan

import (
	"strconv"
	"strings"
	"time"
)

// Day returns the number of a day in /etc/shadow.
func Day(t time.Time) int { return int(t.Unix() / (24 * 60 * 60)) }

// HasEnded reports whether pam_unix refuses each login: the account has expired, or the password and the days of inactivity have.
func (a Account) HasEnded(now time.Time) bool {
	fields := strings.Split(a.Dates+":::::", ":")
	number := func(i int) int {
		n, err := strconv.Atoi(fields[i])
		if err != nil {
			return -1
		}
		return n
	}
	last, maxAge, inactive, expire := number(0), number(2), number(4), number(5)
	return expire >= 0 && Day(now) >= expire || last > 0 && maxAge >= 0 && inactive >= 0 && Day(now) > last+maxAge+inactive
}
