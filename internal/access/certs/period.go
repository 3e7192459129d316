package certs

import (
	"cmp"
	"crypto/x509"
	"slices"
	"time"
)

// Period is when a certificate proves something: while every certificate of its chain is valid.
type Period struct {
	From  *x509.Certificate // It is the one that begins last.
	Until *x509.Certificate // It is the one that ends first.
}

// PeriodOf returns the period of a chain, which must not be empty.
func PeriodOf(chain ...*x509.Certificate) Period {
	return Period{
		From:  slices.MaxFunc(chain, func(a, b *x509.Certificate) int { return a.NotBefore.Compare(b.NotBefore) }),
		Until: slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }),
	}
}

// Check returns an error if a time is outside the period.
func (p Period) Check(now time.Time) error { return cmp.Or(Timely(p.Until, now), Timely(p.From, now)) }

// bestPeriod chooses among the chains of one certificate, as an authority that was renewed or
// cross-signed gives several. Chains that are valid now come first, and then those that end later.
func bestPeriod(chains [][]*x509.Certificate, now time.Time) Period {
	best := PeriodOf(chains[0]...)
	for _, chain := range chains[1:] {
		p := PeriodOf(chain...)
		valid, was := p.Check(now) == nil, best.Check(now) == nil
		if valid && !was || valid == was && p.Until.NotAfter.After(best.Until.NotAfter) {
			best = p
		}
	}
	return best
}

// timeless is for verifying chains whatever the clock says. It maps copies of certificates, which
// are always valid, to the originals.
type timeless map[*x509.Certificate]*x509.Certificate

func (t timeless) copy(certs []*x509.Certificate) (copies []*x509.Certificate) {
	for _, cert := range certs {
		c := *cert
		c.NotBefore, c.NotAfter = time.Time{}, time.Date(9999, time.December, 31, 0, 0, 0, 0, time.UTC)
		t[&c] = cert
		copies = append(copies, &c)
	}
	return copies
}

// restore puts the originals back into chains.
func (t timeless) restore(chains [][]*x509.Certificate) {
	for _, chain := range chains {
		for i, cert := range chain {
			chain[i] = cmp.Or(t[cert], cert)
		}
	}
}

// lateTime is how long before its end a certificate should have been replaced, if it is valid
// for long; else it is a third of its time.
const lateTime = 30 * 24 * time.Hour

// Late says that a certificate should have been replaced by now.
func Late(cert *x509.Certificate, now time.Time) bool {
	return now.After(cert.NotAfter.Add(-min(cert.NotAfter.Sub(cert.NotBefore)/3, lateTime)))
}

// FirstToEnd returns the certificate that ends first on the way from a chain, which a handshake
// has accepted, to a trusted authority.
func (s *Source) FirstToEnd(chain []*x509.Certificate) *x509.Certificate {
	return s.latest().firstToEnd(chain)
}

// OwnFirstToEnd is like FirstToEnd for the certificate that is in use. It looks at the files.
func (s *Source) OwnFirstToEnd() (*x509.Certificate, error) {
	m := s.current()
	if !s.own {
		return m.period.Until, nil
	}
	chain, err := m.chain()
	if err != nil {
		return nil, err
	}
	return m.firstToEnd(chain), nil
}

func (m *material) firstToEnd(chain []*x509.Certificate) *x509.Certificate {
	if m.config.RootCAs != nil { // Otherwise the program verifies chains itself.
		if chains, err := m.chains(chain, m.now(), x509.ExtKeyUsageAny); err == nil {
			return bestPeriod(chains, m.now()).Until
		}
	}
	return PeriodOf(chain...).Until
}
