//! Plants faults in the sources of a package, in place: plant [--functions] LIB.RS FILE...
//!
//! There is one at each place where that can be done blindly: a condition is forgotten, a bound is off by one, a step is left out, another
//! error is told, a filter lets all pass. None is alive but the one that `HIGHWATER_PLANTED` names by its number, so that one build is enough to ask about thousands. The file that
//! `HIGHWATER_REACHED` names gets the numbers of those that are come by. `LIB.RS` gets the module that looks there. Stdout lists them: number, place, what is wrong there.
//!
//! With `--functions` it plants no fault, and the places are the functions. `LIB.RS` must then be the core's, and files may be in any package.
//!
//! This crate is internal to Highwater. Any release may change it.

mod functions;
mod planter;

use std::path::Path;
use std::process::ExitCode;
use std::{env, fs};

use functions::Functions;
use planter::Planter;
use quote::ToTokens;
use syn::visit_mut::VisitMut;

/// What tells which fault is alive, and notes those that were come by.
const SWITCH: &str = r#"
#[doc(hidden)]
pub mod planted {
    extern crate std;

    use std::collections::BTreeSet;
    use std::fs::{File, OpenOptions};
    use std::io::Write;
    use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
    use std::sync::{LazyLock, Mutex};

    static ALIVE: LazyLock<u32> = LazyLock::new(|| {
        let said = std::env::var("HIGHWATER_PLANTED").ok();
        said.map_or(0, |number| number.parse().expect("a fault's number"))
    });

    static REACHED: LazyLock<Option<Mutex<(File, BTreeSet<u32>)>>> = LazyLock::new(|| {
        let file = std::env::var_os("HIGHWATER_REACHED")?;
        let file = OpenOptions::new().append(true).open(file).expect("a file for what is reached");
        Some(Mutex::new((file, BTreeSet::new())))
    });

    #[inline]
    pub fn enter(entered: &AtomicBool, number: u32) {
        if !entered.load(Relaxed) {
            entered.store(true, Relaxed);
            is(number);
        }
    }

    pub fn is(number: u32) -> bool {
        if let Some(reached) = &*REACHED {
            let (file, known) = &mut *reached.lock().expect("nobody panics here");
            if known.insert(number) {
                writeln!(file, "{number}").expect("there is room");
            }
        }
        *ALIVE == number
    }
}
"#;

fn main() -> ExitCode {
    let mut files: Vec<String> = env::args().skip(1).collect();
    let marks_functions = files.first().is_some_and(|first| first == "--functions");
    files.drain(..usize::from(marks_functions));
    let Some((lib, sources)) = files.split_first() else {
        eprintln!("usage: highwater-plant [--functions] LIB.RS FILE...");
        return ExitCode::FAILURE;
    };
    let (mut planter, mut functions) = (Planter::default(), Functions::default());
    let done = sources
        .iter()
        .try_for_each(|file| {
            if marks_functions {
                functions.file.clone_from(file);
                visit(&mut functions, file)
            } else {
                planter.file.clone_from(file);
                visit(&mut planter, file)
            }
        })
        .and_then(|()| {
            rewrite(lib, |text| {
                Ok(format!("#![allow(warnings)]\n{text}{SWITCH}"))
            })
        });
    if let Err(what) = done {
        eprintln!("{what}");
        return ExitCode::FAILURE;
    }
    for (number, place) in (1..).zip(planter.places.iter().chain(&functions.places)) {
        println!("{number}\t{place}");
    }
    ExitCode::SUCCESS
}

fn visit(visitor: &mut impl VisitMut, file: &str) -> Result<(), String> {
    rewrite(file, |text| {
        let mut parsed = syn::parse_file(&text).map_err(|e| format!("{file}: {e}"))?;
        visitor.visit_file_mut(&mut parsed);
        Ok(parsed.into_token_stream().to_string())
    })
}

fn rewrite(
    file: &str,
    change: impl FnOnce(String) -> Result<String, String>,
) -> Result<(), String> {
    let path = Path::new(file);
    let text = fs::read_to_string(path).map_err(|e| format!("{file}: {e}"))?;
    fs::write(path, change(text)?).map_err(|e| format!("{file}: {e}"))
}
