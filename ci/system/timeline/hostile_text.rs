//! Makes a timeline whose texts look like markup. `ci/lane examples` adds this test to a copy of `examples/orders`.

const MARKUP: &str = "</script><!--<img src=x onerror=\"document.title='injected'\">/*DATA*/";

#[test]
#[should_panic(expected = "injected")]
fn markup() {
    highwater_sim::Simulation::new()
        .seeds(1)
        .run(async |cluster| {
            cluster.spawn(MARKUP, |_| std::future::pending::<Result<(), String>>());
            highwater_sim::note(format_args!("{MARKUP}\n1 0 0 0 0 forged line"));
            cluster.crash(MARKUP);
            panic!("{MARKUP}");
        });
}
