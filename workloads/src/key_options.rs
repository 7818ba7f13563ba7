//! Defines the options of workloads on single keys.

/// Defines a struct with `keyspace`, `checkers` and the listed options, with its defaults, schema and
/// validation. Options with a range come first, and any others follow a semicolon.
///
/// It accepts its default `checkers` and those that the table of properties lists for its name; `only_if` can
/// narrow them. The module adds `impl Workload` and the method `vary_options`.
macro_rules! key_options {
    (
        $(#[$outer:meta])* $options:ident, $name:literal, $summary:literal,
        checkers: [$($default:ident),*] $(only_if $accepts:path)?,
        $($(#[doc = $doc:literal])+ $field:ident as $key:literal: $type:ty = $value:literal in $min:literal..=$max:tt,)*
        $(; $($(#[$($attribute:tt)*])+ $plain:ident: $plain_type:ty,)*)?
    ) => {
        #[doc = concat!("Options of the `", $name, "` workload.")]
        #[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
        $(#[$outer])*
        pub struct $options {
            /// The keyspace of its keys.
            pub keyspace: String,
            $($(#[doc = $doc])+ #[schemars(range(min = $min, max = $max))] pub $field: $type,)*
            $($($(#[$($attribute)*])+ pub $plain: $plain_type,)*)?
            /// The properties to check. Replaces the default list.
            // A plan omits the default, which needs no local reads, although it has `convergence`.
            #[serde(skip_serializing_if = "Option::is_none")]
            #[schemars(with = "Vec<crate::KeyProperty>", extend("default" = $options::DEFAULT_CHECKERS))]
            pub checkers: Option<Vec<crate::KeyProperty>>,
        }

        impl Default for $options {
            fn default() -> $options {
                $options {
                    keyspace: $name.into(),
                    $($field: $value,)*
                    $($($plain: <$plain_type>::default(),)*)?
                    checkers: None,
                }
            }
        }

        impl $options {
            const DEFAULT_CHECKERS: &[crate::KeyProperty] = &[$(crate::KeyProperty::$default),*];

            /// Returns the properties to check: `checkers`, or else the default ones.
            pub fn properties(&self) -> &[crate::KeyProperty] {
                self.checkers.as_deref().unwrap_or(Self::DEFAULT_CHECKERS)
            }
        }

        impl crate::WorkloadOptions for $options {
            const NAME: &str = $name;
            const SUMMARY: &str = $summary;

            fn build(&self) -> std::sync::Arc<dyn crate::Workload> {
                std::sync::Arc::new(self.clone())
            }

            fn validate(&self) -> Result<(), crate::OptionsError> {
                crate::options::keyspace(&self.keyspace)?;
                $(crate::options::between($key, self.$field, $min, $max)?;)*
                let known = crate::property::accepted_by($name, Self::DEFAULT_CHECKERS);
                $(let known: Vec<_> = known.into_iter().filter(|it| $accepts(self, *it)).collect();)?
                crate::options::properties(self.properties(), &known)
            }

            fn vary(&mut self, variation: &mut crate::Variation<'_>) {
                self.vary_options(variation);
                if let Some(checkers) = &mut self.checkers {
                    checkers.retain(|property| !property.is_deadline());
                }
            }
        }
    };
}

pub(crate) use key_options;
