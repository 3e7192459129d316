package fault

import (
	"errors"
	"testing"
)

// Whatever a peer gives as the cause of a loss, the reason is a clause of its own.
func TestDecodeLoss(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		Lost("its lease has ended").Error(): "its lease has ended",
		ErrClosed.Error():                   ErrClosed.Error(),
	} {
		err := DecodeLoss(text)
		if got := WhyLost(err).Error(); got != want || !errors.Is(err, ErrLost) || err.Error() != "the hold is lost: "+want {
			t.Errorf("%q gives %q, with the reason %q; want %q", text, err, got, want)
		}
	}
}
