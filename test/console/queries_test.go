package console_test

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
)

func TestQueryByFilterAndIndex(t *testing.T) {
	s := newStage(t)
	s.table("orders")
	for i := range 120 {
		order := fmt.Appendf(nil, `{"status":%q,"total":%d,"note":"no. \"%d\""}`, []string{"open", "paid"}[i%2], i, i)
		require.NoError(t, s.client.Table("orders").Set(t.Context(), fmt.Append(nil, "customer:", i%7), fmt.Append(nil, "order/", i), order))
	}
	require.NoError(t, admin.New(s.client).CreateIndex(t.Context(), "orders", admin.Index{Name: "by_status", Paths: []string{"status", "total"}}))

	s.open("data/orders")
	s.filter("Where", "status = open")
	s.press("Search")
	s.shows("at position 10")

	s.open("data/orders")
	s.filter("Where", `status = "open" and total > 9`)
	s.press("Search")
	s.until(`!document.body.innerText.includes("paid")`)
	s.press("More")
	s.shows("55 records")

	s.do(chromedp.WaitReady(`//option[.="by_status (status total)"]`), chromedp.SendKeys(`//label[contains(., "Index")]/select`, "b"))
	s.do(chromedp.SendKeys(`//label[contains(., "Order")]/select`, "h"))
	s.press("Search")
	s.shows("50 records so far, in the order of by_status")
	s.press("More")
	s.shows("55 records, in the order of by_status")
	require.Regexp(t, `^customer:6 : order/118 customer:4 : order/116 .* customer:3 : order/10$`, s.listed())

	headings := evaluate[string](s, `document.querySelector('.documents thead').innerText`)
	require.Regexp(t, `^Key\sstatus\stotal\snote`, headings)
	s.keep("documents")

	s.filter("Value contains", `\"11`)
	s.press("Search")
	s.shows("5 records, in the order")
	s.until(`!document.body.innerText.includes("55 records")`)
	require.Contains(t, s.reopen(), "index=by_status")
	s.shows("5 records, in the order of by_status")
	s.do(chromedp.Click(`.records button[aria-pressed]`))
	s.shows("bytes · written")
	s.accessible()
	s.keep("query")

	s.open("table/orders")
	s.shows("index by_status created (status, total)")
	s.shows("Drop index")
	s.do(chromedp.SendKeys(`.new-index label:first-child input`, "by_note"))
	s.do(chromedp.SendKeys(`.new-index .long input`, "note, total"))
	s.press("Create index …")
	s.shows(`"by_note" of table "orders" on note, total`)
	s.do(chromedp.Click(`dialog button.main`))
	s.shows("note total")
	s.accessible()
	s.keep("indexes")
}

// holdNextAnswer keeps the answer to the page's next scan back, until the page calls release.
const holdNextAnswer = `{
	const original = fetch;
	window.fetch = async (url, options) => {
		if (!options?.body?.includes('--limit')) return original(url, options);
		window.fetch = original;
		const answer = await original(url, options);
		const text = await answer.text();
		await new Promise(resolve => { window.release = resolve; });
		return Object.assign(answer, {text: async () => text, json: async () => JSON.parse(text)});
	};
	true
}`

func TestALateAnswerDoesNotReplaceANewerSearch(t *testing.T) {
	s := newStage(t)
	s.table("log")
	s.run("log", "multi_set ada 2021 a 2022 b")
	s.run("log", "set alan 2023 c")
	s.open("data/log")
	s.shows("3 records")
	evaluate[bool](s, holdNextAnswer)
	s.press("Search")
	s.until("!!window.release")
	s.filter("Hash key is", "ada")
	s.press("Search")
	s.until(`!document.body.innerText.includes("alan")`)
	evaluate[bool](s, "release(), requestAnimationFrame(() => setTimeout(() => { window.drawn = true; })), true")
	s.until("!!window.drawn")
	require.Equal(t, "2021 2022", s.listed())
}
